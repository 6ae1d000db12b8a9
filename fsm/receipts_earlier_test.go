package fsm

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/refmodel"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// keptTake is what a caller keeps of a take.
type keptTake struct {
	keys    []string
	receipt []byte
}

func (d *driver) takeOf(leased *pb.Result) keptTake {
	secret := d.m.ReceiptSecret()
	receipt := check.Must(OpenReceipt(secret, d.receiptOf(digits, leased)))
	return keptTake{d.keysOf(digits, leased), receipt.SealSplit("", nil, secret)}
}

func (k keptTake) link(i int) *pb.Command { return linkByWriter(k.keys[i], k.receipt) }

// successorOf returns a new cluster, with secrets of its own, that has restored a backup.
func successorOf(t *testing.T, file []byte, name string) *jumpWorld {
	w := &jumpWorld{jumper: &jumper{driver: emptyDriver(t), random: rand.New(rand.NewPCG(1, 1))}, model: refmodel.New()}
	t.Cleanup(w.close)
	init := onlyDigits(name)
	init.ReceiptSecret, init.Keyspaces[0].PermutationKey = []byte(name), bytes.Repeat([]byte{9}, 32)
	w.both(cmd(init))
	w.both(raise(Version))

	w.both(cmd(&pb.BeginRestore{Restore: name, Size: uint64(len(file)), PartSize: uint32(len(file)), Jumps: true, Disasters: true}))
	w.both(cmd(&pb.StageBackup{Restore: name, Data: file, Job: true}))
	complete := w.lastJob().Command()
	complete.GetRestoreBackup().Term = w.term
	check.Equal(t, w.both(complete).Code, pb.Code_OK)
	return w
}

func TestARetryAcrossTheUpgradeGetsTheSameReceipt(t *testing.T) {
	d := emptyDriver(t)
	d.ok(cmd(onlyDigits("first")))
	d.ok(raise(19))
	d.ok(generate(digits, 100))
	take := func() Receipt {
		return check.Must(OpenReceipt(d.m.ReceiptSecret(), d.receiptOf(digits, d.ok(lease(digits, 10)))))
	}

	old := take()
	before := d.m.SignReceipt(old, "ann", nil)
	d.ok(raise(20))
	check.DeepEqual(t, d.m.SignReceipt(old, "ann", nil), before)

	later := take()
	check.DeepEqual(t, d.m.SignReceipt(later, "ann", nil), later.SealSplit("ann", nil, d.m.ReceiptSecret()))
}

func TestP4_AReceiptOfALostClusterPermitsALinkButNoReturn(t *testing.T) {
	lost := newDriver(t)
	lost.ok(generate(digits, 100))
	ann := lost.takeOf(lost.ok(lease(digits, 10)))
	lost.ok(ann.link(0))

	// Bob gets Ann's key 1. Her key 2 is still in quarantine at the backup.
	lost.ok(returnKeys(ann.receipt, ann.keys[1]))
	lost.now += Quarantine.Milliseconds() + 1
	lost.ok(generate(digits, 1))
	bob := lost.takeOf(lost.ok(lease(digits, 10)))
	check.Equal(t, bob.keys[0], ann.keys[1])
	lost.ok(returnKeys(ann.receipt, ann.keys[2]))

	file := lost.backup()
	late := lost.takeOf(lost.ok(lease(digits, 10)))

	w := successorOf(t, file, "second")
	want := func(code pb.Code, c *pb.Command) {
		t.Helper()
		check.Equal(t, w.both(c).Code, code)
	}
	want(pb.Code_KEY_BOUND, ann.link(0))
	want(pb.Code_KEY_NOT_TAKEN, ann.link(1))
	want(pb.Code_KEY_NOT_TAKEN, ann.link(2))
	want(pb.Code_KEY_NOT_TAKEN, linkByWriter(ann.keys[3], bob.receipt))
	want(pb.Code_KEY_NOT_TAKEN, linkByWriter(ann.keys[3], nil))
	want(pb.Code_OK, bob.link(0))

	// The backups of the new cluster pass the secret on.
	for i := 3; i <= 4; i++ {
		for _, take := range []keptTake{ann, late} {
			want(pb.Code_INVALID_RECEIPT, returnKeys(take.receipt, take.keys[i]))
			want(pb.Code_OK, linkByWriter(take.keys[i], w.m.OpenProof("", take.receipt).For(take.keys[i])))
			want(pb.Code_KEY_BOUND, take.link(i))
		}
		check.NoError(t, refmodel.Diff(check.Must(refmodel.Load(w.m.db)), w.model))
		w = successorOf(t, w.backup(), "cluster "+ann.keys[i])
	}

	check.Equal(t, w.behindGap(ann.link(5)).Code, pb.Code_OK) // a repair keeps such a link
}

func TestP4_AReceiptFromTheEntriesThatARecoveryLostPermitsALink(t *testing.T) {
	lost, survivor := newDriver(t), newJumpWorld(t)
	lost.ok(generate(digits, 100))
	lost.ok(lease(digits, 10))
	survivor.both(generate(digits, 100))
	returned := survivor.takeOf(survivor.both(lease(digits, 10)))
	survivor.both(returnKeys(returned.receipt, returned.keys[0]))
	late := lost.takeOf(lost.ok(lease(digits, 10)))

	survivor.both(recoverWith())
	check.Equal(t, survivor.both(returned.link(0)).Code, pb.Code_KEY_NOT_TAKEN)
	check.Equal(t, survivor.both(returnKeys(late.receipt, late.keys[0])).Code, pb.Code_INVALID_RECEIPT)
	check.Equal(t, survivor.both(late.link(0)).Code, pb.Code_OK)
}

// The lost entries may have given the id of a new key space to another one.
func TestP4_AReceiptPermitsNoLinkInATierFromAfterTheDisaster(t *testing.T) {
	w := newJumpWorld(t)
	w.both(recoverWith())
	row := w.both(createKeyspace(vouchers)).Keyspace
	w.both(recoverWith()) // burns its first keys

	link := taken(row.Name, w.key(row.Name, 0))
	link.GetCreateLink().Receipt = Receipt{Space: row.Id, Grants: []Grant{{Lease: 99, Count: 1}}}.Seal(nil, testSecret)
	check.Equal(t, w.both(link).Code, pb.Code_KEY_NOT_TAKEN)
}

// Anybody with a backup can compute the keys that others took, and must not be able to have them issued again.
func TestP1_NoSecretInABackupSignsAReturn(t *testing.T) {
	d := newDriver(t)
	d.ok(recoverWith())
	d.ok(generate(digits, 100))
	take := d.takeOf(d.ok(lease(digits, 10)))
	receipt := check.Must(OpenReceipt(d.m.ReceiptSecret(), take.receipt))

	file := d.backup()
	check.Equal(t, backupContains(t, file, testSecret), false)
	check.Equal(t, backupContains(t, file, d.m.ReceiptSecret()), false)

	secrets := check.Must(InspectBackup(bytes.NewReader(file))).ReceiptSecrets
	check.Equal(t, len(secrets), 2)
	for _, e := range secrets {
		for _, signed := range [][]byte{receipt.Seal(nil, e.LinkSecret), receipt.SealSplit("", nil, e.LinkSecret)} {
			check.Equal(t, d.do(returnKeys(signed, take.keys[0])).Code, pb.Code_INVALID_RECEIPT)
		}
	}

	// The link secret gives the first half of the signature, which is not enough.
	firstHalf := bytes.Clone(take.receipt)
	clear(firstHalf[9:17])
	check.Equal(t, d.do(returnKeys(firstHalf, take.keys[0])).Code, pb.Code_INVALID_RECEIPT)
	d.ok(returnKeys(take.receipt, take.keys[0]))
}
