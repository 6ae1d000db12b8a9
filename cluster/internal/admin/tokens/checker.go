package tokens

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/control/lifecycle"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
)

// Checker checks the tokens of requests against this node's state. It makes sure that the state
// is recent enough.
type Checker struct {
	Setting   bool // whether this node's own settings require tokens
	IsNew     bool // at its start, the state did not list this node as a member yet
	Machine   *fsm.Machine
	Disk      *disk.Guard
	Reads     *reads.Reader
	Progress  *reads.Progress
	Now       func() time.Time
	Lifecycle *lifecycle.Loop

	isExpected atomic.Bool
}

// Authenticate returns the bearer of a token. It catches up only if the token's id is unknown here.
func (c *Checker) Authenticate(ctx context.Context, token string) (fsm.Bearer, error) {
	if err := c.checkJoined(); err != nil {
		return fsm.Bearer{}, err
	}
	if err := c.awaitRecent(ctx); err != nil {
		return fsm.Bearer{}, err
	}

	bearer, known := c.Machine.Authenticate(token, c.Now().UnixMilli())
	if known {
		return bearer, nil
	}
	if err := c.Reads.CatchUp(ctx); err != nil {
		return fsm.Bearer{}, err
	}

	bearer, _ = c.Machine.Authenticate(token, c.Now().UnixMilli())
	return bearer, nil
}

// AuthenticateChange is Authenticate for a change: a node that may be behind catches up first.
func (c *Checker) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	if err := c.checkJoined(); err != nil {
		return fsm.Bearer{}, err
	}
	if err := c.Reads.CatchUpIfBehind(ctx); err != nil {
		return fsm.Bearer{}, err
	}
	return c.Authenticate(ctx, token)
}

// Required reports whether requests need a token. Set change to true for a request that writes, and to false for a
// read.
//
// The cluster may have begun to require tokens while this node was down. So after the node's start, a write waits
// until the node has caught up with the leader. A read normally waits only briefly (awaitRecent).
//
// Catching up once is enough. The cluster only begins to require tokens when all members run with --auth on. If
// this node runs with --auth on, it requires tokens anyway. If it does not, the cluster cannot begin to require
// tokens until this node restarts.
func (c *Checker) Required(ctx context.Context, change bool) (bool, error) {
	if c.KnownRequired() {
		return true, nil
	}
	if err := c.checkJoined(); err != nil {
		return false, err
	}
	if !change || c.Progress.EverCaughtUp() {
		err := c.awaitRecent(ctx)
		return c.Machine.TokensRequired(), err
	}
	if full, _ := c.Disk.Fullness(); full != "" {
		return false, fmt.Errorf("%w on %s", failure.ErrDiskFull, full)
	}

	err := c.Reads.CatchUpAfterStart(ctx)
	return c.Machine.TokensRequired(), err
}

// awaitRecent waits until this node's state is recent enough to authorize reads. Normally it waits only briefly,
// just after the node's start.
//
// On a new node, however, it waits until the node has caught up completely. A new node replays the log from the
// beginning, so halfway through, its state may still accept tokens that were revoked long ago.
func (c *Checker) awaitRecent(ctx context.Context) error {
	if c.IsNew && !c.Progress.EverCaughtUp() {
		return c.Reads.CatchUpAfterStart(ctx)
	}
	return c.Progress.AwaitStart(ctx)
}

// Recheck returns ErrRevoked if the context's token is no longer valid. Changes of membership need
// it, because they carry no token to the leader.
func (c *Checker) Recheck(ctx context.Context) error {
	if writes.Token(ctx) == "" {
		return nil
	}
	if err := c.Reads.CatchUp(ctx); err != nil {
		return err
	}
	return c.RecheckLocally(ctx)
}

// RecheckLocally is Recheck without catching up. The state may have advanced since the token was
// authenticated, and a read must not show its caller anything from after the token's revocation.
func (c *Checker) RecheckLocally(ctx context.Context) error {
	if id := writes.Token(ctx); id != "" && !c.Machine.HasToken(id, c.Now().UnixMilli()) {
		return failure.ErrRevoked
	}
	return nil
}

// KnownRequired is Required without catching up.
func (c *Checker) KnownRequired() bool {
	return c.Setting || c.Machine.TokensRequired()
}

// Expect notes that a front end requires tokens by its own rule.
func (c *Checker) Expect() { c.isExpected.Store(true) }

// InUse reports whether the node or one of its front ends requires tokens.
func (c *Checker) InUse() bool { return c.KnownRequired() || c.isExpected.Load() }

// checkJoined returns the reason why the cluster does not let this node join, as an error for
// its clients.
func (c *Checker) checkJoined() error {
	if reason := c.Lifecycle.JoinRefusal(); reason != "" && !c.Progress.EverCaughtUp() { // only a member can catch up
		return fmt.Errorf("%w: %s", failure.ErrNoLeader, reason)
	}
	return nil
}
