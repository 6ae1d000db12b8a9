package cluster

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

var (
	// ErrNoLeader: no leader was found before the deadline; nothing happened.
	ErrNoLeader = failure.ErrNoLeader
	// ErrNotLeader: the node that was asked does not lead, or not yet; nothing happened.
	ErrNotLeader = failure.ErrNotLeader
	// ErrBusy: keys or queue space did not come before the deadline; nothing happened.
	ErrBusy = failure.ErrBusy
	// ErrDiskFull: nodes that are needed have too little free space on their disks; nothing
	// happened.
	ErrDiskFull = failure.ErrDiskFull
	// ErrLogCorrupt: the raft log of this node is damaged. Entries that the node has acknowledged
	// may be lost, so it must neither vote nor append any more.
	ErrLogCorrupt = raftlog.ErrCorrupt
	// ErrLogStalled: the disk takes too long to write to the log. For raft, the write has failed,
	// and a leader steps down.
	ErrLogStalled = raftlog.ErrStalled
	// ErrClock: the leader's clock is wrong, and no other node can lead; nothing happened.
	ErrClock = failure.ErrClock
	// ErrRefused: a change of the membership that would harm the cluster.
	ErrRefused = failure.ErrRefused
	// ErrUpgrade: a member does not know this command yet; nothing happened.
	ErrUpgrade = failure.ErrUpgrade
	// ErrRevoked: the token that came with the change is not valid any more; nothing happened.
	ErrRevoked = failure.ErrRevoked
	// ErrUnknownNode: no member has this id.
	ErrUnknownNode = failure.ErrUnknownNode
	// ErrStopped: this node is shutting down, or has stopped after a fault.
	ErrStopped = failure.ErrStopped
	// ErrWrongCluster: the other side belongs to another cluster.
	ErrWrongCluster = identity.ErrOtherCluster
)

// UnknownOutcomeError: the deadline passed while the request may have reached the log. A repeat
// with the same idempotency key has no second effect. The error is an fsm.ErrOutcomeUnknown,
// and its field Request is the id of the request, as in the logs.
type UnknownOutcomeError = failure.UnknownOutcomeError

// RemoteError is an error that the handler on another node returned, with its Code and its text
// (Detail). errors.Is finds its sentinel error.
type RemoteError = failure.RemoteError

// ErrorCode is the code of an error on the wire; 0 if it has none.
type ErrorCode = failure.ErrorCode
