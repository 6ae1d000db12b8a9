package schema

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestLinkIDs(t *testing.T) {
	for _, c := range []struct{ domain, key, id, name string }{
		{DefaultDomain, "abc", "abc", "abc"},
		{"a.example", "abc", "~a.example/abc", "a.example/abc"},
		{"a.example", "a/b", "~a.example/a/b", "a.example/a/b"},
		{DefaultDomain, "~abc", "~abc", "~abc"}, // an alias from before there were domains
	} {
		_, key := SplitID(c.id)
		if LinkID(c.domain, c.key) != c.id || key != c.key || DomainOf(c.id) != c.domain || LinkName(c.id) != c.name {
			t.Errorf("%+v: ID %q, key %q, domain %q, name %q; want %q, %q, %q and %q",
				c, LinkID(c.domain, c.key), key, DomainOf(c.id), LinkName(c.id), c.id, c.key, c.domain, c.name)
		}
		if !InDomain(c.id, "") || !InDomain(c.id, c.domain) || InDomain(c.id, "a.exam") {
			t.Errorf("%s is in the wrong domains", c.id)
		}
	}
}

func TestDomainNames(t *testing.T) {
	label, longest := strings.Repeat("a", 63), strings.Repeat("a.", 126)+"a"
	for want, names := range map[bool][]string{
		true:  {"a", "xn--bcher-kva.example", "1.2", label, longest},
		false: {"", "A.example", "a/b", "a..b", "a.", "-a.b", "a-.b", "a_b", "~", "bücher.example", label + "a", longest + "a"},
	} {
		for _, name := range names {
			if IsDomainName(name) != want {
				t.Errorf("%q: want %v", name, want)
			}
		}
	}
}

func TestUnusable(t *testing.T) {
	const now = 100
	for link, want := range map[*pb.Link]pb.Code{
		{NotBefore: now, ExpiresAt: now + 1, MaxVisits: 2, Visits: 1}: pb.Code_OK,
		{Visits: 1}:                               pb.Code_OK,
		{NotBefore: now + 1}:                      pb.Code_LINK_NOT_YET,
		{ExpiresAt: now}:                          pb.Code_LINK_EXPIRED,
		{MaxVisits: 2, Visits: 2}:                 pb.Code_LINK_USED_UP,
		{ExpiresAt: now, MaxVisits: 2, Visits: 2}: pb.Code_LINK_EXPIRED,
		{Paused: true, NotBefore: now + 1}:        pb.Code_LINK_PAUSED,
		{Paused: true, ExpiresAt: now}:            pb.Code_LINK_EXPIRED,
	} {
		if got := Unusable(link, now); got != want {
			t.Errorf("%v: %v, want %v", link, got, want)
		}
	}
}

// The command cannot set the fields that the machine keeps, except through a history.
func TestCreatedLink(t *testing.T) {
	for op, want := range map[*pb.CreateLink]*pb.Link{
		{Ttl: 5}:     {CreatedAt: 100, ExpiresAt: 105},
		{Alias: "a"}: {CreatedAt: 100, Alias: true},
		{History: &pb.LinkHistory{Generated: true}}: {CreatedAt: 100},
		{Alias: "a", Ttl: 5, History: &pb.LinkHistory{CreatedAt: 7, UpdatedAt: 8, Visits: 9, Generated: true}}: {
			CreatedAt:    7,
			UpdatedAt:    8,
			ExpiresAt:    12,
			Visits:       9,
			Alias:        true,
			WasGenerated: true,
		},
	} {
		op.Link = &pb.Link{
			CreatedAt:    1,
			UpdatedAt:    1,
			DeletedAt:    1,
			Visits:       1,
			Version:      1,
			Alias:        true,
			WasGenerated: true,
		}
		if got := CreatedLink(op, 100); !proto.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
