package fsm

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func retire(space string, retired bool) *pb.Command {
	return cmd(&pb.UpdateKeyspace{Keyspace: space, Retired: &retired})
}

// retirementCommand retires a key space, or puts it back into use.
func (w *world) retirementCommand() *pb.Command {
	return retire(pick(w, []string{w.space(), w.space(), gifts.Name, pins.Name}, "retired space"), w.chance(2, "retired"))
}

func TestARetiredKeySpaceIssuesNoKeys(t *testing.T) {
	w := newCluster(t, "c", Version, 1)
	w.both(createKeyspace(tickets))
	w.both(generate(tickets.Name, 100))
	leased := w.both(cmd(&pb.Lease{Keyspace: tickets.Name, Count: 3, Direct: true}))
	keys, grant := w.keysOf(tickets.Name, leased), leased.Grants[0]

	check.True(t, w.both(retire(tickets.Name, true)).Keyspace.GetRetired(), "the result says retired")
	check.True(t, errors.Is(w.m.CheckIssuing(tickets.Name), ErrKeyspaceRetired), "readers see it retired")
	link := &pb.Link{Url: "https://example.com/"}
	for _, c := range []*pb.Command{
		lease(tickets.Name, 1),
		cmd(&pb.Lease{Keyspace: tickets.Name, Count: 1, Direct: true}),
		w.generated(tickets.Name, grant.Lease, grant.From),
		cmd(&pb.CreateLink{Keyspace: tickets.Name, Link: link}),
	} {
		check.Equal(t, w.both(c).Code, pb.Code_KEYSPACE_RETIRED)
	}
	check.Equal(t, w.keyspace(tickets.Name).Used, uint64(3))

	// The keys that it has issued still work.
	check.Equal(t, w.both(taken(tickets.Name, keys[1])).Code, pb.Code_OK)
	check.Equal(t, w.both(returnKeys(w.receiptOf(tickets.Name, leased), keys[2])).Code, pb.Code_OK)

	w.both(retire(tickets.Name, false))
	check.Equal(t, w.both(lease(tickets.Name, 1)).Code, pb.Code_OK)

	// A leader that still saw it retired has sent no key, and must retry with one.
	check.Equal(t, w.both(cmd(&pb.CreateLink{Keyspace: tickets.Name, Link: link})).Code, pb.Code_GENERATED_KEY_BOUND)
}

func TestTheCodesOfARetiredKeySpaceKeepWorking(t *testing.T) {
	w := newCluster(t, "c", Version, 1)
	w.both(createKeyspace(gifts))
	take := cmd(&pb.TakeCodes{Keyspace: gifts.Name, Count: 1})
	code := w.keysOf(gifts.Name, w.both(take))[0]

	w.both(retire(gifts.Name, true))
	check.Equal(t, w.both(take).Code, pb.Code_KEYSPACE_RETIRED)
	check.Equal(t, w.both(changeCode(pb.ChangeCode_REDEEM, gifts.Name, code, "order 1")).Code, pb.Code_OK)
}

func TestAKeySpaceOfNewLinksIsNeverRetired(t *testing.T) {
	w := newCluster(t, "c", Version, 1)
	check.Equal(t, w.both(retire("", true)).Code, pb.Code_KEYSPACE_IN_USE)
	check.Equal(t, w.both(retire(DefaultKeyspace, true)).Code, pb.Code_KEYSPACE_IN_USE)

	w.both(createKeyspace(tickets))
	use := func(space string) *pb.Command { return cmd(&pb.PutDomain{Name: "a.example", Keyspace: &space}) }
	w.both(cmd(&pb.PutDomain{Name: "a.example", Create: true, Keyspace: &tickets.Name}))
	refused := w.both(retire(tickets.Name, true))
	check.Equal(t, refused.Code, pb.Code_KEYSPACE_IN_USE)
	check.Contains(t, refused.Detail, "kgs domains update a.example")

	w.both(use(""))
	check.Equal(t, w.both(retire(tickets.Name, true)).Code, pb.Code_OK)
	check.Equal(t, w.both(use(tickets.Name)).Code, pb.Code_KEYSPACE_RETIRED)
}

func TestARestoreLeavesAKeySpaceRetired(t *testing.T) {
	monday, tuesday := beforeAndAfterGrowth(t, true)
	w := newCluster(t, "new", Version, 1)
	w.mustRestore(monday)
	own := w.backup()
	w.both(retire(tickets.Name, true))

	w.mustRestore(own)
	check.True(t, errors.Is(w.m.CheckIssuing(tickets.Name), ErrKeyspaceRetired), "it is retired after the restore of an older backup")
	w.mustRestore(tuesday)
	check.Equal(t, w.keyspace(tickets.Name).Length, uint32(7))
	check.True(t, errors.Is(w.m.CheckIssuing(tickets.Name), ErrKeyspaceRetired), "it is retired after a backup has added a length")

	third := newCluster(t, "third", Version, 1)
	third.mustRestore(w.backup())
	check.True(t, errors.Is(third.m.CheckIssuing(tickets.Name), ErrKeyspaceRetired), "it is retired in a cluster that has adopted it")
}

func TestKeysWithoutALeadingZeroGrowAndSurviveARestore(t *testing.T) {
	row := proto.CloneOf(tickets)
	row.NoLeadingZero = true
	old := newCluster(t, "old", Version, 1)
	old.both(cmd(&pb.CreateKeyspace{Keyspace: row, Floor: 900_000 - 220}))
	keys := old.issueSome(row.Name, 200)
	keys = append(keys, old.issueSome(row.Name, 200)...)

	w := newCluster(t, "new", Version, 1)
	w.mustRestore(old.backup())
	keys = append(keys, w.issueSome(row.Name, 200)...)

	check.Equal(t, SpaceOf(w.keyspace(row.Name)).Size(), uint64(9_000_000))
	for _, key := range keys {
		check.NotEqual(t, key[len(row.Prefix)], '0')
	}
	check.Contains(t, w.both(createKeyspace(tickets)).Detail, "no_leading_zero true, not false")
}
