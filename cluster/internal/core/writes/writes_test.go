package writes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// node has both sides of writes, and leads.
type node struct {
	*Writer
	log     *parttest.Log
	leader  *Leader
	refusal error // of Config.CheckWrite
	reads   parttest.Reads
}

type local struct {
	forward.Leader // only Propose is called
	leader         *Leader
}

func (l local) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
	return l.leader.Propose(ctx, commands)
}

func withNode(t *testing.T, test func(*testing.T, *node)) {
	check.Bubble(t, func(t *testing.T) {
		log, r := parttest.NewLog(t), parttest.NewRaft(t, nil)
		guard, _ := parttest.NewDisk(t)
		keys := issuer.New(issuer.Config{
			Leadership: r.Leadership,
			Proposer:   log,
			Machine:    log.Machine,
			Disk:       guard,
			Log:        hclog.NewNullLogger(),
			Stopping:   func() bool { return false },
			BufferMin:  20,
			BufferMax:  20,
		})
		log.SetTerm(r.AwaitElection())
		r.Lead(leadership.Work{Open: keys.Open, Close: keys.Close})
		n := &node{
			log: log,
			leader: &Leader{
				Leadership: r.Leadership,
				Issuer:     keys,
				Proposer:   log,
				Machine:    log.Machine,
				Now:        time.Now,
			},
		}
		n.Writer = NewWriter(Config{
			Router: forward.NewRouter(t.Context(), forward.Config{
				Node:  parttest.Self,
				Raft:  r.Raft,
				Local: local{leader: n.leader},
			}),
			Machine:    log.Machine,
			Reads:      &n.reads,
			Now:        time.Now,
			CheckWrite: func(context.Context) error { return n.refusal },
		})
		if _, err := n.WriteOne(t.Context(), create("")); err != nil { // fills the buffer
			t.Fatal(err)
		}
		test(t, n)
	})
}

// create returns the command for a new link, with this idempotency key unless it is "".
func create(once string) *pb.Command {
	cmd := &pb.Command{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/"}}}}
	if once != "" {
		cmd.Idempotency = &pb.IdempotencyKey{Key: once, Fingerprint: []byte(once)}
	}
	return cmd
}

// answerNext answers the next new link with err, after applying it if err leaves the outcome unknown. It returns the link's key.
func (n *node) answerNext(err error) (key *string) {
	key = new(string)
	n.log.Intercept(func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
		if cmd.GetCreateLink() == nil {
			return apply()
		}
		n.log.Intercept(nil)
		if *key = cmd.GetCreateLink().Generated.Key; failure.MaybeDone(err) {
			apply()
		}
		return propose.FailAll(1, err)
	})
	return key
}

// withToken returns a context with a new valid token.
func (n *node) withToken(ctx context.Context) context.Context {
	id, hash, _ := fsm.ParseToken(fsm.NewToken())
	n.log.Must(&pb.Command{Op: &pb.Command_CreateToken{CreateToken: &pb.CreateToken{
		Id:   id,
		Hash: hash[:],
		Name: id,
		Role: pb.Role_ADMIN,
	}}})
	return WithToken(ctx, id)
}

func TestARetryHasNoSecondEffect(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		first := n.answerNext(fsm.ErrOutcomeUnknown)
		result, err := n.WriteOne(t.Context(), create(""))
		if state, _ := n.log.Machine.State(); err != nil || result.Key != *first || state.Links != 2 {
			t.Errorf("WriteOne = %v, %v, with %d links in all; want 2 links, and the first attempt's key %s",
				result, err, state.Links, *first)
		}
	})
}

func TestAKeyGoesBackOnlyIfItIsCertainlyUnused(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		for cause, want := range map[error]bool{failure.ErrBusy: true, fsm.ErrOutcomeUnknown: false} {
			key := n.answerNext(cause)
			if a := n.leader.Propose(t.Context(), []*pb.Command{create("")})[0]; !errors.Is(a.Err, cause) {
				t.Fatalf("Propose = %+v, want %v", a, cause)
			}
			if held, _, _, err := n.leader.Issuer.Holds("", *key); err != nil || held != want {
				t.Errorf("after %q: Holds = %t, %v; want %t", cause, held, err, want)
			}
		}
	})
}

// A broken link may deliver a request long after its sender has given up.
func TestALateCopyOfARequestCostsNoKey(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		newer, late := create(""), create("")
		newer.Request, late.Request = &pb.RequestID{Session: 7, Seq: 2, Answered: 2}, &pb.RequestID{Session: 7, Seq: 1}
		buffer := n.leader.Issuer.Buffers()[fsm.DefaultKeyspace]
		before := buffer.Stats().Total
		if _, err := n.leader.Propose(t.Context(), []*pb.Command{newer, late})[1].Get(); !errors.Is(err, fsm.ErrOutcomeUnknown) {
			t.Fatalf("the late copy got %v, want ErrOutcomeUnknown", err)
		}
		if used := buffer.Stats().Total - before; used != 1 {
			t.Errorf("one link took %d keys, want 1", used)
		}
	})
	if keyUnused(propose.Answer{Result: &pb.Result{Code: pb.Code_OUTCOME_UNKNOWN}}, "key") {
		t.Error("a key with an unknown outcome counts as unused, want that only for a late copy")
	}
}

func TestTheLeaderRefusesSomeCommandsOfACall(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		first, err := n.WriteOne(t.Context(), create(""))
		check.NoError(t, err)
		perm, _, _ := n.log.Machine.Space("")
		at, _ := perm.Position(first.Key)
		guess, revoked := create(""), create("")
		guess.GetCreateLink().TakenKey = string(perm.AppendKey(nil, at+5)) // it is in the buffer
		revoked.Token = "unknown"
		recovery := &pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{}}}
		want := []error{failure.ErrRefused, nil, fsm.ErrKeyNotTaken, failure.ErrRevoked, failure.ErrRefused, nil}
		for i, a := range n.leader.Propose(t.Context(), []*pb.Command{{}, create(""), guess, revoked, recovery, create("")}) {
			if _, err := a.Get(); !errors.Is(err, want[i]) {
				t.Errorf("command %d: %v, want %v", i, err, want[i])
			}
		}
	})
}

// The client would not see its write on this node.
func TestAWriteThatThisNodeLacksHasAnUnknownOutcome(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.cfg.Machine = parttest.NewLog(t).Machine
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if result, err := n.WriteOne(ctx, create("")); !errors.As(err, new(*failure.UnknownOutcomeError)) {
			t.Errorf("WriteOne = %v, %v; want an UnknownOutcomeError", result, err)
		}
	})
}

func TestARefusedRepeatGetsItsStoredAnswer(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		first, err := n.WriteOne(t.Context(), create("a"))
		check.NoError(t, err)
		n.answerNext(failure.ErrClock)
		if again, err := n.WriteOne(t.Context(), create("a")); err != nil || again.Key != first.Key {
			t.Errorf("a retry got %v, %v; want the key %s", again, err, first.Key)
		}
		n.answerNext(failure.ErrClock)
		if _, err := n.WriteOne(t.Context(), create("b")); !errors.Is(err, failure.ErrClock) {
			t.Errorf("a new request got %v, want ErrClock", err)
		}
		n.answerNext(failure.ErrClock)
		n.reads.Err = failure.ErrNoLeader
		if _, err := n.WriteOne(t.Context(), create("a")); !errors.Is(err, failure.ErrNoLeader) {
			t.Errorf("a retry on a node that cannot catch up got %v, want ErrNoLeader", err)
		}
	})
}

// A node that cannot catch up does not know whether a token was revoked.
func TestRetriesOnACompletelyFullDisk(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		anybody, bearer := t.Context(), n.withToken(t.Context())
		first, err := n.WriteOne(bearer, create("a"))
		check.NoError(t, err)
		n.refusal = failure.ErrDiskFull
		for i, c := range []struct {
			ctx           context.Context
			once          string
			catchUp, want error
		}{
			{anybody, "a", failure.ErrBusy, nil},
			{anybody, "b", nil, failure.ErrDiskFull},
			{bearer, "a", nil, nil},
			{bearer, "a", failure.ErrBusy, failure.ErrDiskFull},
			{WithToken(anybody, "unknown"), "a", nil, failure.ErrDiskFull},
		} {
			n.reads.Err = c.catchUp
			if again, err := n.WriteOne(c.ctx, create(c.once)); !errors.Is(err, c.want) ||
				err == nil && again.Key != first.Key {
				t.Errorf("case %d: WriteOne = %v, %v; want the error %v, or the key %s if that is nil",
					i, again, err, c.want, first.Key)
			}
		}
	})
}

func TestKeysAreBurnedOnlyWhileNoneIsBuffered(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const floor = 1000
		n.log.Intercept(func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
			if !propose.HasFloor(cmd) {
				return apply()
			}
			if used := n.log.Keyspace(fsm.DefaultKeyspace).Used; used != 1 {
				t.Errorf("%d keys are used, want only the one that was issued", used)
			}
			if a := n.leader.Propose(t.Context(), []*pb.Command{create("")})[0]; !errors.Is(a.Err, failure.ErrNotLeader) {
				t.Errorf("a link during the pause got %+v, want ErrNotLeader", a)
			}
			return apply()
		})
		if _, err := n.WriteOne(t.Context(), &pb.Command{Op: &pb.Command_UpdateKeyspace{UpdateKeyspace: &pb.UpdateKeyspace{Floor: floor}}}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		result, err := n.WriteOne(ctx, create(""))
		check.NoError(t, err)
		if state, err := n.log.Machine.Key("", result.Key); err != nil || state.Position < floor {
			t.Errorf("the next key is %+v, %v; want a position of at least %d", state, err, floor)
		}
	})
}

// The log gets a receipt for each link's own key, and refuses the same links as with the whole receipt.
func TestLongReceiptsStayOutOfTheLog(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		m := n.log.Machine
		g := n.log.Must(&pb.Command{Op: &pb.Command_Lease{Lease: &pb.Lease{Count: 400, Direct: true}}}).Grants[0]
		perm, id, _ := m.Space("")
		receipt := fsm.Receipt{Space: id}
		for i := range uint64(200) { // every other key, from the last to the first
			receipt.Grants = append(receipt.Grants, fsm.Grant{Lease: g.Lease, From: g.From + 398 - 2*i, Count: 1})
		}
		signed, private := receipt.SealOwned("taker", nil, m.ReceiptSecret()), receipt.SealFor("taker", nil, m.ReceiptSecret())
		n.log.Intercept(func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
			if size := len(cmd.GetCreateLink().GetReceipt()); size > fsm.ReceiptSize {
				t.Errorf("the log gets a receipt of %d bytes, want at most %d", size, fsm.ReceiptSize)
			}
			return apply()
		})
		for _, c := range []struct {
			offset  uint64
			owner   string
			receipt []byte
			want    error
		}{
			{0, "", signed, nil},
			{398, "other", signed, nil},
			{2, "taker", private, nil},
			{4, "other", private, fsm.ErrInvalidReceipt},
			{5, "taker", signed, fsm.ErrInvalidReceipt},
			{6, "taker", signed[:len(signed)-3], fsm.ErrInvalidReceipt},
			{0, "", signed, fsm.ErrKeyBound},
		} {
			cmd := create("")
			op := cmd.GetCreateLink()
			op.TakenKey = string(perm.AppendKey(nil, g.From+c.offset))
			op.Receipt = c.receipt
			op.Link.Owner = c.owner
			if _, err := n.WriteOne(t.Context(), cmd); !errors.Is(err, c.want) || len(op.Receipt) != len(c.receipt) {
				t.Errorf("key %d for %q: %v, want %v; the caller's receipt has %d bytes, want %d",
					c.offset, c.owner, err, c.want, len(op.Receipt), len(c.receipt))
			}
		}
		cmd := create("")
		cmd.GetCreateLink().TakenKey = "abcdef"
		cmd.GetCreateLink().Receipt = signed[1:]
		n.reads.Err = failure.ErrNoLeader
		if _, err := n.WriteOne(t.Context(), cmd); !errors.Is(err, failure.ErrNoLeader) {
			t.Errorf("a bad receipt on a node that cannot catch up got %v, want ErrNoLeader", err)
		}
	})
}
