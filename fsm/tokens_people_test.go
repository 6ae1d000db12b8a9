package fsm

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// addPeople turns some tokens into sessions, and gives some links authors and new owners.
func (w *world) addPeople(c *pb.Command) {
	if w.model.State.Version < cmdset.Editors || !w.chance(2, "people") {
		return
	}
	if op := c.GetCreateToken(); op != nil {
		op.Name, op.Person = w.owner(), "Ann"
	} else if op := c.GetUpdateLink(); op != nil {
		op.By, op.Owner = w.owner(), pick(w, []*string{nil, new(w.owner())}, "new owner")
	} else if link := c.GetCreateLink().GetLink(); link != nil && w.chance(3, "imported") {
		link.Attribute(link.Owner, w.owner())
		link.UpdatedBy = w.owner()
	}
}

func TestALinkChangesItsOwner(t *testing.T) {
	d := newDriver(t)
	give := func(to string) *pb.Link { return d.ok(cmd(&pb.UpdateLink{Key: "a", Owner: &to, By: "eve"})).Link }
	find := func(owner string) *pb.Command {
		return cmd(&pb.CreateLink{Link: &pb.Link{Url: "u", Owner: owner}, FindIfExists: true})
	}
	equal(t, d.ok(ownedLink("a", "ann", 1)).Link.Creator == nil, true)
	equal(t, d.ok(find("ann")).Key, "a")

	link := give("bob")
	equal(t, [3]string{link.Owner, link.CreatedBy(), link.UpdatedBy}, [3]string{"bob", "ann", "eve"})
	equal(t, d.ok(find("bob")).Key, "a")
	equal(t, d.apply(find("ann"))[0].Found, false)
	d.reopen()
	d.refused(pb.Code_NOT_OWNER, cmd(&pb.UpdateLink{Key: "a", As: "ann"}))
	d.refused(pb.Code_TOO_MANY_LINKS, ownedLink("b", "bob", 1))
	d.ok(ownedLink("b", "ann", 1))

	equal(t, give("").CreatedBy(), "ann")
	equal(t, d.count(store.Owners), 1)
	equal(t, give("ann").Creator == nil, true)
	equal(t, d.ok(cmd(&pb.UpdateLink{Key: "a"})).Link.UpdatedBy, "") // not Eve's change
}

func TestEditorsNeedTheirVersion(t *testing.T) {
	create := createToken("AAAAAAAA", pb.Role_EDITOR, 0)
	equal(t, Needs(create), uint32(cmdset.Editors))
	driverOf(t, cmdset.Editors-1).refused(pb.Code_INVALID, proto.CloneOf(create))
	newDriver(t).ok(create)
}

func newSession(n int, name string, role pb.Role) *pb.Command {
	c := createToken(fmt.Sprintf("S%07d", n), role, minute)
	c.GetCreateToken().Name, c.GetCreateToken().Person = name, "Somebody"
	return c
}

func TestASessionIsNotTheLastAdmin(t *testing.T) {
	d := newDriver(t)
	d.ok(newSession(0, "ann", pb.Role_ADMIN))
	equal(t, d.m.HasAdmin(d.now), false)
	d.ok(revokeToken("S0000000"))
	d.ok(newSession(1, "ann", pb.Role_ADMIN))
	_, id := d.addToken(pb.Role_ADMIN, 0)
	d.refused(pb.Code_LAST_ADMIN, revokeToken(id))
}

func TestANewSessionEndsAPersonsOldest(t *testing.T) {
	d := newDriver(t)
	token := createToken("AAAAAAAA", pb.Role_READ, 0)
	token.GetCreateToken().Name = "ann"
	d.ok(token)
	d.ok(newSession(99, "bob", pb.Role_READ))
	for n := 11; n > 0; n-- {
		d.now++
		d.ok(newSession(n, "ann", pb.Role_READ))
	}
	equal(t, d.count(store.Tokens), 12)
	equal(t, d.m.HasToken("S0000011", d.now), false)
}
