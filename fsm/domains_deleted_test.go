package fsm

import (
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestADeletedDomainIsRememberedIfItHadLinks(t *testing.T) {
	d := newDriver(t)
	names := []string{"a.example", "a.example-b", "a.example.org", "a.example0", "b.example", "kept.example"}
	hadLinks := []string{"a.example", "a.example.org", "a.example0"}
	for _, name := range names {
		d.ok(cmd(&pb.PutDomain{Name: name, Create: true}))
	}
	for _, name := range append(hadLinks, "kept.example") {
		d.ok(cmd(&pb.CreateLink{Domain: name, Alias: "sale", Link: &pb.Link{Url: "https://c.example/"}}))
		d.ok(cmd(&pb.DeleteLink{Key: LinkID(name, "sale")}))
	}
	for _, name := range names[:5] {
		d.ok(cmd(&pb.DeleteDomain{Name: name}))
	}
	deleted := func(d *driver) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !d.m.DomainSet().IsDeleted(name) })
	}

	check.DeepEqual(t, deleted(d), hadLinks)
	d.reopen()
	check.DeepEqual(t, deleted(d), hadLinks)

	other := elsewhere(t)
	other.restored(d.backup(), 1)
	check.DeepEqual(t, deleted(other), hadLinks)

	d.ok(cmd(&pb.PutDomain{Name: hadLinks[0], Create: true}))
	check.DeepEqual(t, deleted(d), hadLinks[1:])
}
