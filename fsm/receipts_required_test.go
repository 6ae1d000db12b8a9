package fsm

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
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

func linkByWriter(key string, receipt []byte) *pb.Command {
	c := taken(digits, key)
	c.GetCreateLink().Receipt = receipt
	c.GetCreateLink().ByWriter = true
	return c
}

func TestWritersNeedReceiptsInANewCluster(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	leased := d.ok(lease(digits, 10))
	keys := d.keysOf(digits, leased)

	d.reopen()
	d.refused(pb.Code_RECEIPT_REQUIRED, linkByWriter(keys[0], nil))
	d.ok(linkByWriter(keys[0], d.receiptOf(digits, leased)))
	d.ok(taken(digits, keys[1]))

	d.ok(requireReceipt(digits, false))
	d.ok(linkByWriter(keys[2], nil))
}

func TestUpgradeRequiresNoReceipts(t *testing.T) {
	for _, version := range []uint32{cmdset.First, cmdset.WritersReceipts - 1} {
		d := driverOf(t, version)
		d.ok(generate(digits, 100))
		keys := d.keysOf(digits, d.ok(lease(digits, 10)))

		d.ok(cmd(&pb.RaiseVersion{Version: Version}))
		d.ok(linkByWriter(keys[0], nil))
	}
}

func TestReceiptFromBeforeARecoveryPermitsALinkButNoReturn(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	others, leased := d.ok(lease(digits, 10)), d.ok(lease(digits, 10))
	keys, grant := d.keysOf(digits, leased), leased.Grants[0]
	oldSecret := d.m.ReceiptSecret()
	oldReceipt := func(lease, from uint64) []byte {
		return Receipt{Space: 1, Grants: []Grant{{Lease: lease, From: from, Count: 10}}}.Seal(nil, oldSecret)
	}
	receipt, ofOthers := d.receiptOf(digits, leased), d.receiptOf(digits, others)

	for _, key := range keys[:2] {
		d.ok(cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}}))
		d.reopen()
		d.refused(pb.Code_INVALID_RECEIPT, returnKeys(receipt, key))
		d.refused(pb.Code_INVALID_RECEIPT, linkByWriter(key, ofOthers))
		d.ok(linkByWriter(key, receipt))
	}

	// The short form of the receipt permits the same.
	short := d.m.OpenProof("", receipt).For(keys[2])
	d.refused(pb.Code_INVALID_RECEIPT, returnKeys(short, keys[2]))
	d.ok(linkByWriter(keys[2], short))

	// An earlier holder has given the key back. A later one got it from the lost entries.
	d.refused(pb.Code_INVALID_RECEIPT, linkByWriter(keys[3], oldReceipt(grant.Lease-1, grant.From)))
	d.ok(linkByWriter(keys[3], oldReceipt(grant.Lease+5, grant.From)))

	// Nodes that the recovery left behind still sign with the old secret.
	d.ok(generate(digits, 100))
	later := d.ok(lease(digits, 10))
	stale := oldReceipt(later.Grants[0].Lease, later.Grants[0].From)
	d.refused(pb.Code_INVALID_RECEIPT, linkByWriter(d.keysOf(digits, later)[0], stale))
}
