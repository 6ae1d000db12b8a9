package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Nodes that start with empty disks cannot tell whether the cluster is new or has lost all its data. If they
// served after such a loss, they would issue the keys of the lost cluster again. So a new cluster is
// uninitialized until an admin decides: Initialize confirms that the cluster is new, and a restore continues
// from a backup.
//
// Invariant: the leader of an uninitialized cluster proposes no lease of keys, and no command for which NeedsInit
// is true.
//
// The leader enforces this rule, and the state machine deliberately does not. The repair of a damaged log can lose
// the entry with Initialize. The cluster would then seem uninitialized, and a state machine that enforced the rule
// would refuse all the writes that follow in the log.

// initCluster sets the cluster's identity. If the cluster already has one, it changes nothing.
func (m *Machine) initCluster(op *pb.InitCluster) *pb.Result {
	if m.tx.State.ClusterId != "" {
		return &pb.Result{}
	}
	if op.ClusterId == "" || len(op.ReceiptSecret) == 0 {
		return refusal.New(pb.Code_INVALID, "a cluster needs an id and a secret for receipts")
	}
	if refused := m.keys.Init(op.Keyspaces); refused != nil {
		return refused
	}

	m.tx.State.ClusterId, m.tx.State.ReceiptSecret = op.ClusterId, op.ReceiptSecret
	m.tx.Unpublished = true

	// A node that does not know the flag must not apply any later entry.
	if op.Uninitialized {
		m.upgradeTo(cmdset.Founding)
		m.tx.State.Uninitialized = true
	}
	return &pb.Result{}
}

// initialize lets an uninitialized cluster serve.
func (m *Machine) initialize() *pb.Result {
	if !m.tx.State.Uninitialized {
		return &pb.Result{Code: pb.Code_ALREADY_INITIALIZED}
	}

	m.tx.State.Uninitialized = false
	m.tx.Unpublished = true
	return &pb.Result{}
}

// Uninitialized reports whether the cluster has formed, and waits for Initialize or a restore.
func (m *Machine) Uninitialized() bool { return m.published.Load().uninitialized }

// Initialized reports whether the cluster has formed, and may serve. Once it is true, it stays true.
func (m *Machine) Initialized() bool {
	state := m.published.Load()
	return state.clusterID != "" && !state.uninitialized
}

// NeedsInit reports whether the leader must refuse a client's command until an admin has initialized the cluster.
// That is true of all commands that change data, except these:
//
//   - Initialize, and a restore.
//   - Signing in and out, so that the web UI can tell people what to do.
//   - Creating an admin token for 'kgs token recover', because an init and a restore need an admin token.
//   - BurnKeys, with which a node that a recovery left behind reports the keys that it issued. A recovery continues
//     the cluster from one surviving node. If that node lacked the log entry with Initialize, the cluster is
//     uninitialized when the report arrives.
func NeedsInit(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_Initialize, *pb.Command_RestoreBackup, *pb.Command_BurnKeys:
		return false
	case *pb.Command_CreateToken:
		isSession := op.CreateToken.GetPerson() != ""
		isRecovered := op.CreateToken.GetRole() == pb.Role_ADMIN && cmd.Token == ""
		return !isSession && !isRecovered
	case *pb.Command_RevokeToken:
		return op.RevokeToken.GetId() != cmd.Token
	}
	return IsChange(cmd)
}
