package fsm

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/admin/members"
	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/downtime"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// recoverCluster continues a cluster with a single surviving node. This node may lack the last log entries, and those
// entries may have issued keys. So recoverCluster marks as used all keys that those entries could have issued: the
// free keys in unused_keys, and as a safety margin, a number of the keys that would have been added to that table
// next. A restore of another cluster's backup does the same.
//
// recoverCluster also keeps callers from giving back keys that they took before the recovery. A caller may already
// have given such a key back in a lost entry, and a second caller may have received it since. So the receipts from
// before the recovery (proofs that a caller took keys) are no longer accepted for returning keys.
//
// No caller waits for the result of this command, so nobody would notice if it were refused. recoverCluster must
// therefore always succeed, as long as op names the surviving node.
func (m *Machine) recoverCluster(op *pb.RecoverCluster) *pb.Result {
	if op.Node.GetId() == "" {
		return refusal.New(pb.Code_INVALID, "a recovery needs its node")
	}

	lostNodes := members.RemoveOthers(&m.tx, op.Node)
	if op.Grow {
		m.upgradeTo(cmdset.Growth)
	}

	m.upgradeTo(op.Version) // the only member knows this command set
	if op.Disaster {
		disaster.Open(m.tx.State, &pb.Disaster{LostNodes: lostNodes})
	} else { // a copy must not take the steps of its original, such as resuming the webhooks
		m.tx.State.Disaster = nil
	}

	downtime.End(&m.tx)
	return &pb.Result{Restored: m.continueAfterLoss(op)}
}

// continueAfterLoss is the part of a recovery that does not concern the members.
func (m *Machine) continueAfterLoss(op *pb.RecoverCluster) *pb.Restored {
	if m.tx.Uses(cmdset.Recoveries) {
		lostlog.Record(&m.tx, m.tx.State, nil, op.Jumps, op.AutoFloor || op.Disaster)
		m.dedup.ForgetKeyRequests(m.tx.Committed)
	}

	m.tx.State.ClusterId = cmp.Or(op.ClusterId, m.tx.State.ClusterId)
	m.restorer.AbortAfterRecovery()
	m.webhooks.AnnounceRecovery()
	m.codes.SuspendAll()
	m.replaceReceiptSecret(op.Disaster)
	m.tx.Unpublished = true
	m.changes.Cut(m.tx.Index) // watchers may have seen a different end of the log
	return &pb.Restored{Links: m.tx.State.Links, Keyspaces: m.keys.Recover(op), Disaster: op.Disaster}
}

// confirmKeyspaces ends the steps after lost writes that kgs cannot check. The result's Count is 1 if any were left.
func (m *Machine) confirmKeyspaces() *pb.Result {
	result := m.keys.Confirm()
	if m.codes.Confirm() {
		result.Count = 1
	}
	return result
}

// Disaster returns what the unconfirmed disasters have lost, or nil if there is none. The caller must not modify it.
func (m *Machine) Disaster() *pb.Disaster { return m.published.Load().disaster }

// replaceReceiptSecret switches to a new secret, and keeps the old one for links under keys that were taken.
func (m *Machine) replaceReceiptSecret(isDisaster bool) {
	state := m.tx.State
	if m.tx.Uses(cmdset.EarlierReceipts) {
		state.EarlierReceiptSecrets = receipts.Keep(state.EarlierReceiptSecrets, receipts.Current(state))
	}

	var id uint64
	if isDisaster {
		id = disaster.ID(&m.tx)
	}
	state.ReceiptSecret = receipts.NextSecret(state.ReceiptSecret, id)
}
