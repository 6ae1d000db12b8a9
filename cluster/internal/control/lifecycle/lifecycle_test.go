package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	fsmpb "github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	heartbeat = time.Second
	list      = "the initial cluster"
	long      = 10 * time.Second // longer than any wait of the loop
)

var three = map[string]string{"n1": "n1:1", "n2": "n2:1", "n3": "n3:1"}

// fakePeer says how the node at an address answers. The zero value is a new node with the same settings.
type fakePeer struct {
	cluster  string            // to which it belongs, with a log
	list     string            // its initial cluster, if that differs
	refusal  *identity.Refusal // of probes
	joinErr  error
	commands uint32 // in its status; 0: cmdset.Oldest
	down     bool   // a probe fails at once
	hangs    bool   // a probe does not end
}

// fakeNode is a Node with its peers. A peer's id is the host of its address.
type fakeNode struct {
	*Loop
	t *testing.T

	mu    sync.Mutex
	facts Facts
	peers map[string]fakePeer // by address
	calls []string            // of Bootstrap, Join and End
}

// withNode runs a test in virtual time, with a node that is empty and not started.
func withNode(t *testing.T, id string, test func(n *fakeNode)) {
	check.Bubble(t, func(t *testing.T) {
		file, err := identity.Open(vfs.NewMem(), "data", id)
		if err != nil {
			t.Fatal(err)
		}
		n := &fakeNode{t: t, peers: map[string]fakePeer{}}
		n.Loop = NewLoop(Config{
			File:        file,
			Node:        n,
			Probe:       n.answerProbe,
			Address:     three[id],
			Initial:     three,
			InitialList: list,
			Heartbeat:   heartbeat,
			Log:         hclog.NewNullLogger(),
		})
		test(n)
	})
}

// withMember is withNode for n1, which has a log of cluster c, like its peers.
func withMember(t *testing.T, test func(n *fakeNode)) {
	withNode(t, "n1", func(n *fakeNode) {
		if err := n.File.Adopt("c"); err != nil {
			n.t.Fatal(err)
		}
		n.facts = Facts{Members: three, Stored: 5}
		n.set(fakePeer{cluster: "c"}, "n2:1", "n3:1")
		test(n)
	})
}

func (n *fakeNode) start() {
	var running sync.WaitGroup
	running.Go(func() { n.Run(n.t.Context()) })
	n.t.Cleanup(func() {
		running.Wait()
		n.Wait()
	})
}

func (n *fakeNode) set(p fakePeer, addrs ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, addr := range addrs {
		n.peers[addr] = p
	}
}

func (n *fakeNode) peer(target string) fakePeer {
	_, addr := mux.Split(target)
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.peers[addr]
}

func (n *fakeNode) record(call string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls = append(n.calls, call)
}

// expectAfter lets time pass, and checks how each call since the start begins.
func (n *fakeNode) expectAfter(d time.Duration, want ...string) {
	n.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	same := len(n.calls) == len(want)
	for i := 0; same && i < len(want); i++ {
		same = strings.HasPrefix(n.calls[i], want[i])
	}
	if !same {
		n.t.Fatalf("calls %q, want %q", n.calls, want)
	}
}

func (n *fakeNode) mayLeadWithin(d time.Duration) bool {
	ctx, cancel := context.WithTimeout(n.t.Context(), d)
	defer cancel()
	return n.BeginLeading(ctx)
}

func (n *fakeNode) answerProbe(target string) (identity.Handshake, error) {
	p := n.peer(target)
	wanted, addr := mux.Split(target)
	id, _, _ := strings.Cut(addr, ":")
	if p.hangs {
		<-n.t.Context().Done()
	}
	if p.hangs || p.down {
		return identity.Handshake{}, errors.New("no answer")
	}
	m := identity.Handshake{
		Dialed:      addr,
		Wanted:      wanted,
		Peer:        identity.Hello{NodeID: id, ClusterID: p.cluster},
		PeerRefusal: p.refusal,
	}
	if p.cluster != "" {
		m.Peer.Stored = 5
	}
	if id == n.id {
		m.PeerRefusal = &identity.Refusal{Reason: identity.SelfDial}
	}
	if m.PeerRefusal != nil {
		return m, m.PeerRefusal
	}
	return m, nil
}

func (n *fakeNode) Facts() Facts {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.facts
}

func (n *fakeNode) Status(_ context.Context, target string) (*pb.StatusResponse, error) {
	p := n.peer(target)
	status := &pb.StatusResponse{
		Node:           "peer",
		ClusterId:      p.cluster,
		InitialCluster: list + p.list,
		Commands:       cmp.Or(p.commands, cmdset.Oldest),
	}
	if p.cluster != "" {
		status.HasState, status.Applied = true, 5
	}
	return status, nil
}

func (n *fakeNode) Join(_ context.Context, target string, moves bool) (string, error) {
	n.record(fmt.Sprint("join, moves ", moves))
	p := n.peer(target)
	return p.cluster, p.joinErr
}

func (n *fakeNode) Bootstrap([]*fsmpb.Node) error {
	n.record("found")
	n.mu.Lock()
	defer n.mu.Unlock()
	n.facts = Facts{Members: three, Stored: 1}
	return nil
}

func (n *fakeNode) End(why error) { n.record("end: " + why.Error()) }

func TestTheFirstNodeListensBeforeItFormsTheCluster(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.start()
		n.expectAfter(heartbeat - time.Millisecond)
		n.expectAfter(long, "found")
	})
}

func TestOtherNodesFormNoCluster(t *testing.T) {
	withNode(t, "n2", func(n *fakeNode) {
		n.start()
		n.expectAfter(long)
	})
}

// The missing node may be all that is left of an earlier cluster.
func TestNoClusterIsFormedWithoutAllNodes(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.set(fakePeer{down: true}, "n3:1")
		n.start()
		n.expectAfter(long)
		n.set(fakePeer{}, "n3:1")
		n.expectAfter(long, "found")
	})
}

func TestTheFirstNodeEndsIfTheListsDiffer(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.set(fakePeer{list: " and n4"}, "n2:1")
		n.start()
		n.expectAfter(long, "end: n2 and this node have different initial clusters")
	})
}

func TestAnEmptyInitialNodeJoinsItsClusterOnce(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.set(fakePeer{cluster: "c"}, "n2:1", "n3:1")
		n.start()
		n.expectAfter(long, "join, moves false")
		if got := n.File.Name().Cluster; got != "c" {
			n.t.Errorf(`it belongs to cluster %q, want "c"`, got)
		}
	})
}

// A StatefulSet that grows starts its new pods with a longer list, and restarts no other pod before they are ready.
func TestANewNodeJoinsAClusterWithAnotherList(t *testing.T) {
	for _, id := range []string{"n1", "n3"} {
		withNode(t, id, func(n *fakeNode) {
			n.set(fakePeer{cluster: "c", list: " as it was"}, "n2:1")
			n.start()
			n.expectAfter(long, "join, moves false")
		})
	}
}

func TestAnUnwelcomeNodeEnds(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.Initial, n.Config.Join = nil, []string{"n2:1"}
		n.set(fakePeer{cluster: "c", joinErr: ErrJoinRefused}, "n2:1")
		n.start()
		n.expectAfter(long, "join", "end: n2:1: "+ErrJoinRefused.Error())
	})
}

func TestOnlyAFirmRefusalEndsAMember(t *testing.T) {
	refuses := func(reason identity.Reason, sure bool) fakePeer {
		return fakePeer{cluster: "c", refusal: &identity.Refusal{Reason: reason, Final: sure, Text: string(reason)}}
	}
	for name, c := range map[string]struct {
		n2, n3 fakePeer
		want   []string
	}{
		"one is sure, one is down": {refuses(identity.IDInUse, true), fakePeer{down: true}, []string{"end: occupied"}},
		"one is sure, one accepts": {refuses(identity.IDInUse, true), fakePeer{cluster: "c"}, nil},
		"both lag":                 {refuses(identity.IDInUse, false), refuses(identity.IDInUse, false), nil},
		"both are strangers":       {refuses(identity.OtherCluster, true), refuses(identity.OtherCluster, true), []string{"end: other-cluster"}},
		"a stranger, and one down": {refuses(identity.OtherCluster, true), fakePeer{down: true}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(n *fakeNode) {
				n.set(c.n2, "n2:1")
				n.set(c.n3, "n3:1")
				n.start()
				n.expectAfter(keptOutLimit - time.Millisecond)
				n.expectAfter(long, c.want...)
			})
		})
	}
}

func TestAFencedMemberStops(t *testing.T) {
	withMember(t, func(n *fakeNode) {
		n.start()
		if !n.mayLeadWithin(heartbeat / 2) {
			n.t.Error("it may not lead although all peers have answered")
		}
		n.File.Fence(&identity.Refusal{Reason: identity.StaleCopy, Text: "an old copy"}, identity.Hello{})
		if n.mayLeadWithin(long) {
			n.t.Error("it may lead although it is fenced")
		}
		n.expectAfter(long, "end: an old copy")
	})
}

func TestAMemberWaitsOneHeartbeatForASilentPeer(t *testing.T) {
	withMember(t, func(n *fakeNode) {
		n.set(fakePeer{hangs: true}, "n3:1")
		n.start()
		if n.mayLeadWithin(heartbeat - time.Millisecond) {
			n.t.Error("it has not waited")
		}
		if !n.mayLeadWithin(heartbeat) {
			n.t.Error("it still waits")
		}
	})
}

// A lost node that still runs would tell the survivor that the majority was not lost.
func TestARecoveredNodeAwaitsEveryGreeting(t *testing.T) {
	withMember(t, func(n *fakeNode) {
		n.facts = Facts{Members: map[string]string{"n1": "n1:1"}, Stored: 7, Alone: true}
		if err := n.File.Recover(identity.Recovery{From: raftlog.Position{Index: 5, Term: 1}, Lost: map[string]string{"n2": "n2:1"}}); err != nil {
			n.t.Fatal(err)
		}
		n.set(fakePeer{hangs: true}, "n2:1")
		n.start()
		if n.mayLeadWithin(long) {
			n.t.Error("it may lead during the probe of a lost node")
		}
	})
}

// A joiner has received the whole state, but of the log only a snapshot's members, which include the lost nodes.
func TestAJoinerKeepsLookingForTheLostNodes(t *testing.T) {
	withMember(t, func(n *fakeNode) {
		lineage := identity.Lineage{Count: 1, From: raftlog.Position{Index: 8, Term: 1}}
		if err := n.File.Follow(identity.Hello{
			ClusterID: "c",
			Lineage:   lineage,
			Lost:      map[string]string{"n2": "n2:1"},
		}); err != nil {
			n.t.Fatal(err)
		}
		n.facts.CaughtUp = true

		n.start()
		n.expectAfter(long)
		if lost := n.File.Lost(); len(lost) != 1 {
			n.t.Errorf("it looks for %v, want n2", lost)
		}
	})
}

func TestAMemberIsDialedWhereItWasFound(t *testing.T) {
	withMember(t, func(n *fakeNode) {
		n.set(fakePeer{down: true}, "n2:1")
		n.set(fakePeer{cluster: "c"}, "n2:2", "n3:2")
		n.addresses.addHints(identity.Hello{Moved: map[string]string{"n2": "n2:2", "n3": "n3:2"}}, three)
		n.start()
		n.expectAfter(long)
		// n3 still answers at its configured address, so the other one may be a clone's.
		if n2, n3 := n.Resolve("n2", "n2:1"), n.Resolve("n3", "n3:1"); n2 != "n2:2" || n3 != "n3:1" {
			n.t.Errorf(`it dials %s and %s; want "n2:2" and "n3:1"`, n2, n3)
		}
	})
}

// Raft misses a leader after up to three timeouts. A stale copy that starts in its place meanwhile may lead
// alone after one, so it must be called before that.
func TestALeaderThatHasHungUpIsCalledUntilItIsMissed(t *testing.T) {
	withMember(t, func(n *fakeNode) {
		var last atomic.Pointer[time.Time]
		n.facts.HasLeader, n.facts.CaughtUp = true, true
		n.Probe = func(target string) (identity.Handshake, error) {
			if strings.HasPrefix(target, "n2") {
				last.Store(new(time.Now()))
			}
			return n.answerProbe(target)
		}
		n.start()
		time.Sleep(long)
		n.set(fakePeer{down: true}, "n2:1")
		n.ProbeOften()
		for range 30 {
			time.Sleep(heartbeat / 10)
			if time.Since(*last.Load()) > n.fastInterval() {
				n.t.Fatalf("no probe for %s", time.Since(*last.Load()))
			}
		}
	})
}
