package linktable

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/linkcache"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/webhooks"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// driver has a Table with its real parts. The cluster has no key spaces.
type driver struct {
	*txntest.Log
	table *Table
}

func newDriver(t *testing.T) driver {
	d := driver{Log: txntest.New(t)}
	tx := &d.Tx
	keys := keytable.New(tx)
	p := Parts{
		Keys:    keys,
		Domains: domains.New(tx, keys.RefuseUnlessLinkable),
		Visits:  visittable.New(tx),
		Journal: visittable.NewJournal(tx),
		Changes: changelog.New(1<<10, 1),
		Cache:   &linkcache.Cache{},
	}
	p.Webhooks, p.Indexes = webhooks.New(tx, p.Domains.Need), lists.NewIndexes(tx, p.Visits)
	d.table = New(tx, p)
	for _, load := range []func(*store.DB) error{p.Keys.Load, p.Domains.Load, p.Visits.Load, p.Journal.Load, p.Webhooks.Load, p.Indexes.Load, d.table.Load} {
		d.Check(load(d.DB))
	}
	return d
}

// do applies a command, and returns the link of its result.
func (d driver) do(want pb.Code, op any) *pb.Link {
	return d.Expect(want, func() *pb.Result {
		d.table.StartEntry()
		defer d.table.EndEntry()
		switch op := op.(type) {
		case *pb.CreateLink:
			return d.table.Create(op)
		case *pb.UpdateLink:
			return d.table.Update(op)
		case *pb.DeleteVisits:
			return d.table.DeleteVisits(op)
		}
		return d.table.Delete(op.(*pb.DeleteLink))
	}).Link
}

const ok = pb.Code_OK

func TestAChangeNeedsTheOwnerAndThenTheVersion(t *testing.T) {
	d := newDriver(t)
	d.do(ok, &pb.CreateLink{Alias: "a", Link: &pb.Link{Owner: "ann"}})
	txntest.Equal(t, d.do(ok, &pb.UpdateLink{Key: "a", As: "ann", IfVersion: new(uint64(0))}).Version, 1)
	for _, c := range []struct {
		key, as string
		version uint64
		want    pb.Code
	}{{"b", "bob", 0, pb.Code_LINK_NOT_FOUND}, {"a", "bob", 0, pb.Code_NOT_OWNER}, {"a", "ann", 0, pb.Code_LINK_CHANGED}, {"a", "", 2, pb.Code_LINK_CHANGED}} {
		d.do(c.want, &pb.UpdateLink{Key: c.key, As: c.as, IfVersion: &c.version})
		d.do(c.want, &pb.DeleteLink{Key: c.key, As: c.as, IfVersion: &c.version})
	}
	d.do(pb.Code_NOT_OWNER, &pb.DeleteVisits{Key: "a", As: "bob"})
	d.do(ok, &pb.DeleteLink{Key: "a", IfVersion: new(uint64(1))})
	d.do(pb.Code_ALIAS_TAKEN, &pb.CreateLink{Alias: "a", Link: &pb.Link{}})
}

func TestIndexRowsFollowTheirLink(t *testing.T) {
	for _, version := range []uint32{8, cmdset.Newest} {
		d := newDriver(t)
		d.Tx.State.Version, d.Tx.State.UrlsIndexed = version, true
		rows := func() [4]int {
			return [4]int{d.Count(store.LinkTags), d.Count(store.LinkExpiry), d.Count(store.LinkURLs), d.Count(store.Owners)}
		}
		d.do(ok, &pb.CreateLink{Alias: "a", Ttl: 5, Link: &pb.Link{Url: "u", Owner: "ann", Tags: []string{"x", "y"}}})
		txntest.Equal(t, rows(), [4]int{2, 1, 1, 1})
		d.do(ok, &pb.UpdateLink{
			Key:     "a",
			Url:     new("v"),
			Ttl:     new(int64(6)),
			SetTags: true,
			Tags:    []string{"y", "z", "w"},
		})
		txntest.Equal(t, rows(), [4]int{3, 1, 1, 1})
		d.do(ok, &pb.DeleteLink{Key: "a"})
		txntest.Equal(t, rows(), [4]int{})
	}
}

func TestRulesAndPasswordsAreBounded(t *testing.T) {
	rules := func(n int, rule *pb.Rule) *pb.Link { return &pb.Link{Rules: slices.Repeat([]*pb.Rule{rule}, n)} }
	for link, want := range map[*pb.Link]pb.Code{
		rules(MaxRules, &pb.Rule{}):                        ok,
		rules(MaxRules+1, &pb.Rule{}):                      pb.Code_INVALID,
		rules(2, &pb.Rule{Countries: make([]string, 128)}): ok,
		rules(1, &pb.Rule{
			Languages: make([]string, 1),
			Countries: make([]string, 128),
			Query:     make([]string, 128),
		}): pb.Code_INVALID,
		rules(2, &pb.Rule{Url: strings.Repeat("u", MaxRuleBytes/2)}): pb.Code_INVALID,
		{PasswordHash: strings.Repeat("h", MaxPasswordHash)}:         ok,
		{PasswordHash: strings.Repeat("h", MaxPasswordHash+1)}:       pb.Code_INVALID,
	} {
		txntest.Equal(t, checkRulesAndPassword(link.Rules, link.PasswordHash).GetCode(), want)
	}
}

func TestOnlyATTLMovesWithTheClock(t *testing.T) {
	const now = 5000
	for link, want := range map[*pb.Link]*pb.Link{
		{CreatedAt: now, UpdatedAt: now}:                   nil,
		{CreatedAt: 9123, DeletedAt: 9123}:                 nil,
		{CreatedAt: 9123, ExpiresAt: 11_123}:               {CreatedAt: now, ExpiresAt: 7000},
		{CreatedAt: 9123, ExpiresAt: 11_000}:               {CreatedAt: now, ExpiresAt: 11_000},
		{CreatedAt: 9000, ExpiresAt: 11_000}:               {CreatedAt: now, ExpiresAt: 11_000}, // it may be a date
		{CreatedAt: 1, UpdatedAt: 9123, ExpiresAt: 12_123}: {CreatedAt: 1, UpdatedAt: now, ExpiresAt: 8000},
	} {
		if got := restamped(link, now); !proto.Equal(got, want) {
			t.Errorf("%v: got %v, want %v", link, got, want)
		}
	}
}

func TestRestampStopsWithItsBudget(t *testing.T) {
	d := newDriver(t)
	for _, key := range []string{"a", "b", "c"} {
		d.do(ok, &pb.CreateLink{Alias: key, Link: &pb.Link{}})
	}
	d.Apply(func() {
		budget := &Budget{Left: 2 * (RewriteCost + 1)}
		txntest.Equal(t, d.table.Restamp("", 1, budget), "c")
		txntest.Equal(t, budget.Rewritten, 2)
		txntest.Equal(t, d.table.Restamp("", 1, &Budget{Left: 2}), "c") // reading costs, too
		txntest.Equal(t, d.table.Restamp("c", 1, &Budget{Left: 1}), "")
		txntest.Equal(t, d.Tx.Link("c").CreatedAt, 1)
	})
}
