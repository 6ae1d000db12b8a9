package fsm

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// If a key space requires receipts, only the receipt that came with a taken key gives it a link. A wrong receipt is
// refused in any key space.
func TestLinksUnderTakenKeysNeedTheReceipt(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	leased, others := d.ok(lease(digits, 10)), d.ok(lease(digits, 10))
	keys, receipt := d.keysOf(digits, leased), d.receiptOf(digits, leased)
	link := func(key string, receipt []byte, owner string) *pb.Command {
		c := taken(digits, key)
		c.GetCreateLink().Receipt, c.GetCreateLink().Link.Owner = receipt, owner
		return c
	}
	proof := Receipt{Space: 1, Grants: []Grant{{Lease: leased.Grants[0].Lease, From: leased.Grants[0].From, Count: 10}}}
	ofAnn, earlier := proof.SealOwned("ann", nil, testSecret), proof.SealFor("ann", nil, testSecret)

	d.ok(link(keys[0], nil, ""))
	for _, required := range []bool{false, true} {
		d.ok(requireReceipt("", required))
		d.refused(pb.Code_INVALID_RECEIPT, link(keys[1], d.receiptOf(digits, others), ""))
		d.refused(pb.Code_INVALID_RECEIPT, link(keys[1], []byte("forged"), ""))
		d.refused(pb.Code_INVALID_RECEIPT, link(keys[1], earlier, "bob"))
	}
	d.reopen()
	d.refused(pb.Code_RECEIPT_REQUIRED, link(keys[1], nil, "ann"))
	d.ok(link(keys[1], receipt, "bob"))
	d.refused(pb.Code_KEY_BOUND, link(keys[1], receipt, "bob"))
	d.ok(link(keys[2], ofAnn, "bob"))
	d.ok(link(keys[4], earlier, "ann"))
	returned := func(as string) *pb.Command { return cmd(&pb.ReturnKeys{Receipt: ofAnn, Keys: keys[6:7], As: as}) }
	d.refused(pb.Code_INVALID_RECEIPT, returned("bob"))
	d.refused(pb.Code_INVALID_RECEIPT, returned(""))
	d.ok(returned("ann"))
	d.ok(d.generated(digits, leased.Grants[0].Lease, leased.Grants[0].From+5)) // the leader's own key

	d.ok(generate(digits, 1_000_000))
	d.ok(lease(digits, d.keyspace(digits).Unused))
	d.ok(grow(digits, 6))
	d.refused(pb.Code_RECEIPT_REQUIRED, link(keys[3], nil, "")) // of the length before
	d.ok(requireReceipt(digits, false))
	d.ok(link(keys[3], nil, ""))
}

// The setting is part of the definition of a key space.
func TestCreateAKeyspaceThatRequiresReceipts(t *testing.T) {
	d := newDriver(t)
	d.ok(createKeyspace(vouchers))
	strict := proto.CloneOf(vouchers)
	strict.RequireReceipt = true
	d.refused(pb.Code_KEYSPACE_EXISTS, createKeyspace(strict))
	d.ok(requireReceipt(vouchers.Name, true))
	d.ok(createKeyspace(strict))
	check.True(t, d.ok(createKeyspace(vouchers)).Keyspace.RequireReceipt, "the key space requires receipts")
}
