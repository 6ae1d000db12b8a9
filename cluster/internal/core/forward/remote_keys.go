package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// takeCall is a request for keys to a leader on another node.
type takeCall struct {
	space    string
	count    int
	origin   *clusterpb.Origin // may be nil
	deadline time.Time
	grants   []keybuf.Grant
	inline   [1]keybuf.Grant // backs grants, which nearly always saves an allocation
	err      error
	claim    await.Claim
	done     chan struct{}
}

func (c *takeCall) size() (int, int) { return 1, c.count }

// TakeKeys requests keys together with other callers. If the answer is lost, so are the keys:
// no other caller gets them.
func (r *remoteLeader) TakeKeys(ctx context.Context, space string, count int) ([]keybuf.Grant, error) {
	ctx, answered := r.router.traceForward(ctx, r.id)
	defer answered()

	c := &takeCall{
		space:    space,
		count:    count,
		origin:   r.router.origin(ctx),
		deadline: await.Deadline(ctx),
		done:     make(chan struct{}),
	}

	err := r.takes.Add(ctx, c)
	for err == nil {
		if err = c.wait(ctx, &r.router.timer); err == nil {
			return c.grants, nil
		}
		if err == failure.ErrWouldWait {
			c = &takeCall{space: space, count: count, origin: c.origin, deadline: c.deadline, done: make(chan struct{})}
			err = r.takes.bySpace.add(ctx, space, c)
		}
	}

	if failure.MaybeDone(err) {
		r.router.unanswered.Add(uint64(count))
	}
	return nil, err
}

// wait returns once the call is answered. When ctx ends first, the call leaves its queue. If it was
// already sent, the leader may have issued the keys.
func (c *takeCall) wait(ctx context.Context, timer *await.SharedTimer) error {
	switch {
	case timer.Await(ctx, c.done):
		return c.err
	case c.claim.Take():
		return failure.ErrQueueTimeout
	}
	return rpc.ErrNoAnswer
}

// sendTakes answers the calls with one RPC, in which it merges requests for the same key space.
// If the leader has too few keys for a merged request, it gives none. Then the requests are
// retried separately.
func (r *remoteLeader) sendTakes(calls []*takeCall, noWait bool) {
	calls = slices.DeleteFunc(calls, func(c *takeCall) bool { return !c.claim.Take() })
	if len(calls) == 0 {
		return
	}
	if again := r.takeBatch(calls, maxMergedKeys, noWait); len(again) > 0 {
		r.takeBatch(again, 0, noWait)
	}
}

// takeBatch answers the calls, and returns those that must be retried instead. It merges
// consecutive calls into requests of at most maxMerged keys.
func (r *remoteLeader) takeBatch(calls []*takeCall, maxMerged int, noWait bool) (again []*takeCall) {
	request := &clusterpb.TakeRequest{AtOnce: noWait}
	var groups [][]*takeCall // one for each of request.Takes
	var until deadlines
	for i, c := range calls {
		until.add(c.deadline)
		if c.origin != nil {
			request.Origins = append(request.Origins, c.origin)
		}
		last := len(groups) - 1
		if last >= 0 && c.space == request.Takes[last].Keyspace && int(request.Takes[last].Count)+c.count <= maxMerged {
			request.Takes[last].Count += uint64(c.count)
			groups[last] = groups[last][:len(groups[last])+1]
		} else {
			request.Takes = append(request.Takes, &clusterpb.TakeOne{Keyspace: c.space, Count: uint64(c.count)})
			groups = append(groups, calls[i:i+1])
		}
	}

	response := &clusterpb.TakeResponse{}
	err := r.call(until.last, until.leaderDeadline(noWait), peers.MethodTake, request, response)
	if err == nil && len(response.Answers) != len(groups) {
		err = fmt.Errorf("%w: %d answers to %d requests", rpc.ErrNoAnswer, len(response.Answers), len(groups))
	}

	for i, group := range groups {
		refused := err
		if err == nil {
			if a := response.Answers[i]; a.Later {
				refused = failure.ErrWouldWait
			} else if a.Error != 0 || len(a.Grants) == 0 {
				if refused = failure.FromCode(uint16(a.Error), a.Detail); len(group) > 1 &&
					!failure.Retryable(refused) &&
					!errors.Is(refused, failure.ErrBusy) {
					again = append(again, group...)
					continue
				}
			} else {
				refused = distribute(a, group)
			}
		}

		for _, c := range group {
			if c.err = refused; !noWait {
				c.err = until.errorFor(refused, c.deadline)
			}
			close(c.done)
		}
	}

	return again
}

// distribute divides the keys of an answer among merged calls.
func distribute(a *clusterpb.TakeAnswer, calls []*takeCall) error {
	left := make([]keybuf.Grant, len(a.Grants))
	var total, wanted uint64
	for i, g := range a.Grants {
		if g.Count == 0 || g.Count > MaxTakenKeys {
			return fmt.Errorf("%w: a grant of %d keys", rpc.ErrNoAnswer, g.Count)
		}
		left[i] = keybuf.Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: g.Count}
		total += g.Count
	}

	for _, c := range calls {
		wanted += uint64(c.count)
	}

	length := uint64(len(a.Keys)) / max(total, 1)
	if length == 0 || uint64(len(a.Keys)) != length*total || total != wanted {
		return fmt.Errorf("%w: %d bytes of %d keys, %d were asked for", rpc.ErrNoAnswer, len(a.Keys), total, wanted)
	}

	keys := a.Keys
	for i, g := range left {
		left[i].Keys, keys = keys[:g.Count*length:g.Count*length], keys[g.Count*length:]
	}

	for _, c := range calls {
		c.grants = c.inline[:0]
		for need := uint64(c.count); need > 0; {
			g := &left[0]
			n := min(need, g.Count)
			c.grants = append(c.grants, g.Split(n))
			if need -= n; g.Count == 0 {
				left = left[1:]
			}
		}
	}

	return nil
}
