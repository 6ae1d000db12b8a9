package keyrequests

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func newHandler(t *testing.T) (*Handler, *parttest.Log) {
	return handlerOn(t, parttest.NewLog(t))
}

func handlerOn(t *testing.T, log *parttest.Log) (*Handler, *parttest.Log) {
	log.Must(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: fsm.DefaultKeyspace, Count: 10 * fsm.MaxReturn}}})
	return &Handler{
		Machine: log.Machine,
		Issuer:  issuer.New(issuer.Config{Machine: log.Machine, Log: hclog.NewNullLogger()}),
		Writes:  log,
		Reads:   &parttest.Reads{},
		Spawn:   func(task func(context.Context)) { parttest.Go(t, task) },
	}, log
}

// take takes keys under an idempotency key, and returns the command that returns them.
func take(t *testing.T, h *Handler, count uint64, once string) *pb.ReturnKeys {
	t.Helper()
	grants, _, err := h.TakeOnce(t.Context(), "", count, "ann", &pb.IdempotencyKey{Key: once, Fingerprint: []byte("f")})
	check.NoError(t, err)
	id, err := h.SpaceID(t.Context(), "")
	check.NoError(t, err)
	op := &pb.ReturnKeys{As: "ann", Receipt: h.Receipt(id, grants, "ann", false)}
	for _, g := range grants {
		for key := range slices.Chunk(g.Keys, 6) {
			op.Keys = append(op.Keys, string(key))
		}
	}
	return op
}

func TestARetriedKeyRequestGetsTheSameKeys(t *testing.T) {
	h, _ := newHandler(t)
	first, again, other := take(t, h, 3, "a").Keys, take(t, h, 3, "a").Keys, take(t, h, 3, "b").Keys
	if len(first) != 3 || !slices.Equal(first, again) || slices.Contains(first, other[0]) {
		t.Errorf("%v, then %v, and %v for another request; want the same 3 keys twice, and then others", first, again, other)
	}
}

// A leader of 0.14.0 may still have a buffer that it leased before its cluster switched to command set 20.
func TestKeysThatWereBufferedBeforeTheUpgradeGetTheNewSignature(t *testing.T) {
	const lastUnsplit = 19 // the last command set with the former signature
	h, log := handlerOn(t, parttest.NewLogAt(t, lastUnsplit))
	grants, _, err := h.TakeOnce(t.Context(), "", 3, "ann", nil)
	check.NoError(t, err)
	id := check.Must(h.SpaceID(t.Context(), ""))
	former := h.Receipt(id, grants, "", false)

	log.Must(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: cmdset.Oldest}}})
	secret := h.Machine.ReceiptSecret()
	split := check.Must(fsm.OpenReceipt(secret, former)).SealSplit("", nil, secret)
	check.NotEqual(t, string(split), string(former))
	check.DeepEqual(t, h.Receipt(id, grants, "", true), split)
	check.DeepEqual(t, h.Receipt(id, grants, "", false), former)
}

func TestOnlyTheOwnerReturnsKeys(t *testing.T) {
	h, _ := newHandler(t)
	op := take(t, h, 3, "a")
	if r := h.Return(t.Context(), &pb.ReturnKeys{
		As:      "bob",
		Receipt: op.Receipt,
		Keys:    op.Keys,
	}, nil); !errors.Is(r.Err, fsm.ErrInvalidReceipt) {
		t.Errorf("another owner: got %+v, want ErrInvalidReceipt", r)
	}
	if r := h.Return(t.Context(), op, nil); r.Err != nil || r.Count != 3 {
		t.Errorf("the owner: got %+v, want 3 returned keys", r)
	}
}

func TestAnInterruptedReturnSaysHowFarItGotAndCanBeRepeated(t *testing.T) {
	h, log := newHandler(t)
	op, idem := take(t, h, 2*fsm.MaxReturn+1, "a"), &pb.IdempotencyKey{Key: "r", Fingerprint: []byte("f")}
	parts := 0
	log.Intercept(func(_ *pb.Command, apply func() []propose.Answer) []propose.Answer {
		if parts++; parts == 3 {
			return propose.FailAll(1, failure.ErrNoLeader)
		}
		return apply()
	})
	if r := h.Return(t.Context(), op, idem); !errors.Is(r.Err, fsm.ErrOutcomeUnknown) || r.Count != 2*fsm.MaxReturn {
		t.Errorf("got %d keys, %v; want %d and an unknown outcome", r.Count, r.Err, 2*fsm.MaxReturn)
	}
	if r := h.Return(t.Context(), op, idem); r.Err != nil || r.Count != len(op.Keys) {
		t.Errorf("the retry: got %d keys, %v; want %d", r.Count, r.Err, len(op.Keys))
	}
}
