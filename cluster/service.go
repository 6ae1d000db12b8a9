package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Front ends call the exported methods. While there is no leader, each waits until its context ends.

// TakeKeys issues keys. Nobody else ever gets them.
func (n *Node) TakeKeys(ctx context.Context, r TakeRequest) (Keys, error) {
	if r.Count < 1 {
		return Keys{}, fmt.Errorf("cluster: %d keys asked for", r.Count)
	}
	if err := n.reads.AwaitFormed(ctx); err != nil {
		return Keys{}, err
	}
	_, id, err := n.machine.GrantSpace(r.Keyspace, 0)
	if err != nil { // it may have been created through another node
		if err := n.reads.CatchUp(ctx); err != nil {
			return Keys{}, err
		}
		if _, id, err = n.machine.GrantSpace(r.Keyspace, 0); err != nil {
			return Keys{}, err
		}
	}
	keys := Keys{Keyspace: r.Keyspace}
	if keys.Keyspace == "" {
		keys.Keyspace = fsm.DefaultKeyspace
	}
	var grants []keybuf.Grant
	if r.Idempotency != nil {
		grants, err = n.takeOnce(ctx, r, &keys)
	} else {
		grants, err = n.takeKeys(ctx, r.Keyspace, r.Count)
	}
	if errors.Is(err, fsm.ErrNotEnoughUnused) {
		err = fmt.Errorf("%w: %w", fsm.ErrKeyspaceExhausted, err)
	}
	if err != nil {
		return Keys{}, err
	}
	receipt := fsm.Receipt{Space: cmp.Or(grants[0].Space, id), Grants: make([]fsm.Grant, 0, 1)}
	for _, g := range grants {
		if last := len(receipt.Grants) - 1; last >= 0 && receipt.Grants[last].Lease == g.Lease &&
			receipt.Grants[last].From+receipt.Grants[last].Count == g.From {
			receipt.Grants[last].Count += g.Count
		} else {
			receipt.Grants = append(receipt.Grants, fsm.Grant{Lease: g.Lease, From: g.From, Count: g.Count})
		}
	}
	keys.Length = len(grants[0].Keys) / int(grants[0].Count)
	keys.Bytes = grants[0].Keys
	for _, g := range grants[1:] {
		keys.Bytes = append(keys.Bytes, g.Keys...)
	}
	seal := receipt.SealOwned
	if n.machine.Version() < 4 {
		seal = receipt.SealFor
	}
	keys.Receipt = seal(r.Owner, make([]byte, 0, fsm.ReceiptSize), n.machine.ReceiptSecret())
	return keys, nil
}

// takeKeys takes keys from the leader's buffer. If this node leads, they are nearly always there, and
// nothing waits.
func (n *Node) takeKeys(ctx context.Context, space string, count int) (grants []keybuf.Grant, err error) {
	if grants, ok := n.keys.TakeBuffered(space, count, nil); ok {
		return grants, nil
	}
	err = n.leader.Retry(ctx, func(ctx context.Context, to forward.Ref) error {
		grants, err = to.TakeKeys(ctx, space, count)
		return err
	})
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		err = ErrNoLeader // keys may have been lost on the way, but the caller has none
	}
	return grants, err
}

// takeOnce takes keys with an idempotency key. It leases them directly from the log, which records the
// positions, so that a repeated request gets the same keys.
func (n *Node) takeOnce(ctx context.Context, r TakeRequest, keys *Keys) ([]keybuf.Grant, error) {
	var grants []keybuf.Grant
	left := uint64(r.Count)
	for part := 0; left > 0; part++ { // a second part replaces blocked keys of the first, see also keybuf.SameLength
		leased, err := n.writes.WriteOne(ctx, &pb.Command{
			Idempotency: r.Idempotency.part(part).command(),
			Op:          &pb.Command_Lease{Lease: &pb.Lease{Keyspace: r.Keyspace, Count: left, Direct: true, Owner: r.Owner}},
		})
		if err != nil {
			return nil, err
		}
		keys.Index, keys.Replayed = leased.Index, leased.Replayed
		encoded, err := n.keys.Encode(r.Keyspace, leased.Grants)
		if err != nil {
			return nil, err
		}
		// A stored part can have more keys than are missing, if the one before it had expired.
		grants = keybuf.First(keybuf.SameLength(grants, encoded), uint64(r.Count))
		left = uint64(r.Count) - keybuf.CountKeys(grants)
	}
	return grants, nil
}

// CreateLinks creates links, and returns an outcome for each, in the same order.
func (n *Node) CreateLinks(ctx context.Context, rs []CreateRequest) []Outcome {
	commands := make([]*pb.Command, len(rs))
	for i, r := range rs {
		commands[i] = &pb.Command{
			Idempotency: r.Idempotency.command(),
			Op:          &pb.Command_CreateLink{CreateLink: r.Create},
		}
	}
	outcomes := make([]Outcome, len(rs))
	for i, a := range n.writes.Write(ctx, commands) {
		outcomes[i] = outcomeOf(a)
	}
	return outcomes
}

// UpdateLink changes those fields of a link that are set.
func (n *Node) UpdateLink(ctx context.Context, u *pb.UpdateLink, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_UpdateLink{UpdateLink: u}})
}

// VisitLink counts a visit to a link with a limit of visits, or returns an error if the limit is reached.
// The limit is exact, because the log decides.
func (n *Node) VisitLink(ctx context.Context, key string) Outcome {
	return n.mutate(ctx, nil, &pb.Command{Op: &pb.Command_VisitLink{VisitLink: &pb.VisitLink{Key: key}}})
}

// DeleteLink deletes a link. Its key is never issued again. If as is not empty, the link must belong to that
// owner, or to nobody.
func (n *Node) DeleteLink(ctx context.Context, as, key string, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_DeleteLink{DeleteLink: &pb.DeleteLink{Key: key, As: as}}})
}

// DeleteLinks is DeleteLink for several links at once. It returns an outcome for each, in the same order.
func (n *Node) DeleteLinks(ctx context.Context, as string, keys []string) []Outcome {
	changes := make([]LinkChange, len(keys))
	for i, key := range keys {
		changes[i].Delete = &pb.DeleteLink{Key: key, As: as}
	}
	return n.ChangeLinks(ctx, changes)
}

// LinkChange is an update or a deletion. Exactly one of the two is set.
type LinkChange struct {
	Update      *pb.UpdateLink
	Delete      *pb.DeleteLink
	Idempotency *Idempotency
}

// ChangeLinks changes several links at once. It returns an outcome for each, in the same order.
func (n *Node) ChangeLinks(ctx context.Context, changes []LinkChange) []Outcome {
	if len(changes) == 0 {
		return nil
	}
	commands := make([]*pb.Command, len(changes))
	for i, c := range changes {
		commands[i] = &pb.Command{Idempotency: c.Idempotency.command()}
		if c.Update != nil {
			commands[i].Op = &pb.Command_UpdateLink{UpdateLink: c.Update}
		} else if c.Delete != nil {
			commands[i].Op = &pb.Command_DeleteLink{DeleteLink: c.Delete}
		}
	}
	outcomes := make([]Outcome, len(changes))
	for i, a := range n.writes.Write(ctx, commands) {
		outcomes[i] = outcomeOf(a)
	}
	return outcomes
}

func (n *Node) mutate(ctx context.Context, idem *Idempotency, cmd *pb.Command) Outcome {
	cmd.Idempotency = idem.command()
	return outcomeOf(n.writes.Write(ctx, []*pb.Command{cmd})[0])
}

// part returns the idempotency key of one of the commands of a request, counted from 0.
func (i *Idempotency) part(n int) *Idempotency {
	if i == nil || n == 0 {
		return i
	}
	return &Idempotency{Key: fmt.Sprintf("%s\x00%d", i.Key, n), Fingerprint: i.Fingerprint}
}

func (i *Idempotency) command() *pb.IdempotencyKey {
	if i == nil {
		return nil
	}
	return &pb.IdempotencyKey{Key: i.Key, Fingerprint: i.Fingerprint}
}

func outcomeOf(a propose.Answer) Outcome {
	if a.Err != nil {
		return Outcome{Err: a.Err}
	}
	r := a.Result
	return Outcome{
		Err: fsm.ResultError(r), Index: r.Index, Replayed: r.Replayed,
		Key: r.Key, Link: r.Link, Count: int(r.Count), Found: r.Found,
	}
}

// WithRequestID sets the id of a request for the logs.
func WithRequestID(ctx context.Context, id string) context.Context {
	return forward.WithRequestID(ctx, id)
}

// Remembers reports whether this node has an unexpired answer under an idempotency key. A front end asks before it
// refuses a request because of something that may have changed since the first attempt.
func (n *Node) Remembers(key string) bool {
	stored, err := n.machine.Answered([]*pb.Command{{Idempotency: &pb.IdempotencyKey{Key: key}}}, n.cfg.Now().UnixMilli())
	return err == nil && stored[0] != nil // a mismatch, because the command has no fingerprint
}
