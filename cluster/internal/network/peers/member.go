package peers

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/internal/lazy"
)

// Member is a member of the cluster, and its answer to a request for its status.
type Member struct {
	raft.Server
	Status *clusterpb.StatusResponse // nil unless it has answered
	Err    error                     // why it has not answered
	// Unreplicated is why this node's raft cannot send entries to a member that has answered,
	// or nil. Only the leader can tell.
	Unreplicated error

	Asked, Answered time.Time
}

// ErrSentState is the problem of a member that needs a snapshot.
var ErrSentState = errors.New("it is being sent the whole state")

// ErrDamaged is the problem of a member that works, but stops as soon as it reads a damaged file.
var ErrDamaged = errors.New("a file of its state is damaged, which can stop it at any time")

// The states of a member that is being sent a snapshot. The API shows these words.
const (
	CatchUpRunning  = "running"
	CatchUpRetrying = "retrying" // an attempt has failed
)

// Problem returns nil if the member is healthy: it has no fault, makes progress, and knows of no damage.
// Package health defines the first two. ErrDamaged means that the member has no other problem.
func (m Member) Problem() error {
	if err := m.Fault(); err != nil {
		return err
	}

	// The member may say the same as the leader, and add its progress.
	knowsMore := errors.Is(m.Unreplicated, ErrSentState) && m.Status.CatchUp != ""
	if m.Unreplicated != nil && !knowsMore {
		return m.Unreplicated
	}
	if m.Status.Stall != "" {
		return errors.New(m.Status.Stall)
	}
	if m.Status.GetReport().GetDamage() != "" {
		return ErrDamaged
	}
	return nil
}

// CatchUp returns the state of the member's snapshot if that is its Problem, and otherwise "".
func (m Member) CatchUp() string {
	switch {
	case m.Fault() != nil:
		return ""
	case errors.Is(m.Unreplicated, ErrSentState):
		return cmp.Or(m.Status.CatchUp, CatchUpRunning) // the first bytes may not have arrived
	case m.Unreplicated != nil:
		return ""
	}
	return m.Status.CatchUp
}

// Fault returns the part of Problem that another leader would not cure. Under a sick leader, no
// member makes progress.
func (m Member) Fault() error {
	if m.Err == nil && m.Status.Fault != "" {
		return errors.New(m.Status.Fault)
	}
	return m.Err
}

// WriteTime returns how long the member's latest write to its log took, or 0 if it does not say.
func (m Member) WriteTime() time.Duration {
	return time.Duration(m.Status.GetWriteMs()) * time.Millisecond
}

// A Filter selects members.
type Filter func(raft.Server) bool

// All selects all members.
func All(raft.Server) bool { return true }

// IsVoter selects the members that vote.
func IsVoter(s raft.Server) bool { return s.Suffrage == raft.Voter }

// CheckRelease returns an error that wraps identity.ErrOlderRelease if a status is from a node that cannot run
// beside this one.
func CheckRelease(status *clusterpb.StatusResponse) error {
	if status.Commands < cmdset.Oldest {
		return identity.TooOld(status.Node)
	}
	return nil
}

var nodeIDPattern = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// CheckAddr returns an error unless addr is HOST:PORT.
func CheckAddr(addr string) error {
	_, port, err := net.SplitHostPort(addr)
	if err == nil && port == "" {
		err = errors.New("no port")
	}
	if err != nil {
		return fmt.Errorf("want HOST:PORT: %w", err)
	}
	return nil
}

// ValidID reports whether id is a valid node id.
func ValidID(id string) bool { return nodeIDPattern().MatchString(id) }
