package oracle

import (
	"bytes"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func standalone(space string, op Op) Op {
	op.Keyspace, op.Standalone = space, true
	return op
}

func TestDistinctKeysOfStandaloneKeySpaces(t *testing.T) {
	first, second := take(0, 1, "r", "k"), take(2, 3, "s", "k")
	judge(t, DistinctKeys, []judgement{
		{"twice in one", "given twice", []Op{standalone("a", first), standalone("a", second)}},
		{"in two", "", []Op{standalone("a", first), standalone("b", second)}},
		{"and in the default one", "", []Op{standalone("a", first), second}},
		{"and as an alias", "", []Op{standalone("a", first), alias(2, 3, "k", "u")}},
	})
}

func TestDistinctSequences(t *testing.T) {
	first := standalone("a", take(0, 1, "r", "1", "2", "3", "4"))
	judge(t, DistinctSequences, []judgement{
		{"the same sequence", "the same sequence", []Op{first, standalone("b", take(2, 3, "s", "2", "3", "4", "5"))}},
		{"that of the default one", "the same sequence", []Op{first, take(2, 3, "s", "0", "1", "2", "3")}},
		{"the same keys by chance", "", []Op{first, standalone("b", take(2, 3, "s", "1", "2", "4", "3"))}},
		{"a replay", "", []Op{first, replayed(first)}},
	})
}

func TestLinksIgnoreStandaloneKeys(t *testing.T) {
	pin := standalone("pins", take(0, 1, "r", "pin_1"))
	judge(t, Linearizable, []judgement{
		{"an alias", "", []Op{pin, alias(2, 3, "pin_1", "u")}},
		{"an alias is refused", noOrder, []Op{pin, refused("alias_taken", alias(2, 3, "pin_1", "u"))}},
		{"it gets a link", noOrder, []Op{pin, taken(2, 3, "pin_1", "u")}},
	})
}

// A standalone key space has an account of its own, also if it has the form of the default one.
func TestAccountsOfAStandaloneKeySpace(t *testing.T) {
	l := newUpgradedLog()
	row := &pb.Keyspace{
		Name:           "twin",
		Alphabet:       keyspace.Base62,
		Length:         6,
		Standalone:     true,
		PermutationKey: bytes.Repeat([]byte{4}, 32),
	}
	l.add(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: row}}})
	l.add(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: "twin", Count: 100}}})
	l.add(&pb.Command{Op: &pb.Command_Lease{Lease: &pb.Lease{Keyspace: "twin", Count: 10}}})
	l.add(&pb.Command{Op: &pb.Command_Release{Release: &pb.Release{Keyspace: "twin", HandedOut: 1}}})
	state := mustReplay(t, l)
	given := history(standalone("twin", take(0, 1, "r", string(state.Model.Space("twin").Perm.AppendKey(nil, 0)))))

	expect(t, state.Check(given, rules), "")
	expect(t, state.Check(history(take(0, 1, "r", l.key(0))), rules), "twin: 10 keys were leased and went to nobody")

	claimed := rules
	claimed.Counters = []Counters{{Name: "twin", Issued: 1, Buffered: 9, Aliases: 1}}
	expect(t, state.Check(given, claimed), "aliases have claimed")
}
