package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// openBuffers are the buffers that are open in a term. Each has a goroutine that fills it.
type openBuffers struct {
	ctx     context.Context // ends with the term
	term    uint64
	fillers *sync.WaitGroup
	buffers map[string]*keybuf.Buffer
}

// openBuffers allows the buffers of a term to be opened. prefill opens that of the default key space. Those of
// others, of which there may be a thousand, are opened when somebody first requests a key.
func (n *Node) openBuffers(open *openBuffers) {
	n.keys.mu.Lock()
	defer n.keys.mu.Unlock()
	if n.keys.buffers == nil {
		n.keys.buffers = map[string]*keybuf.Buffer{}
	}
	maps.DeleteFunc(n.keys.buffers, func(space string, _ *keybuf.Buffer) bool { // a restore may have removed key spaces
		_, _, err := n.machine.Space(space)
		return err != nil
	})
	n.keys.open = open
}

// openBuffer opens the buffer of a key space. The caller holds the lock.
func (n *Node) openBuffer(space string) (*keybuf.Buffer, error) {
	open := n.keys.open
	if open == nil || open.ctx.Err() != nil || n.lead.Paused() {
		return nil, ErrNotLeader
	}
	keys, err := n.lastEncoder(space)
	if err != nil {
		return nil, err
	}
	b := n.keys.buffers[space]
	if b == nil || b.Encoder.Perm != keys.Perm { // the key space has grown, or a restore has replaced it
		b = n.bufferFor(space, keys).Continue(b)
		n.keys.buffers[space] = b
	}
	b.Open(open.term, time.Now())
	open.buffers[space] = b
	open.fillers.Go(func() { n.fill(open.ctx, open.term, space, b) })
	return b, nil
}

func (n *Node) bufferFor(space string, keys keybuf.Encoder) *keybuf.Buffer {
	if space == fsm.DefaultKeyspace {
		return keybuf.New(keys, 0, n.cfg.BufferMin, n.cfg.BufferMax)
	}
	share := max(n.cfg.BufferMax/n.machine.CountKeyspaces(), spaceBufferLeast)
	return keybuf.New(keys, spaceBufferFirst, 0, min(share, spaceBufferMax, n.cfg.BufferMax))
}

func (n *Node) closeBuffers() {
	n.keys.mu.Lock()
	defer n.keys.mu.Unlock()
	for _, b := range n.keys.buffers {
		b.Close()
	}
	n.keys.open = nil
}

// bufferOf returns the leader's buffer of a key space, and opens it if necessary. "" is the
// default key space.
func (n *Node) bufferOf(space string) (*keybuf.Buffer, error) {
	if _, err := n.lead.Leading(); err != nil {
		return nil, err
	}
	if space == "" {
		space = fsm.DefaultKeyspace
	}
	n.keys.mu.Lock()
	defer n.keys.mu.Unlock()
	if n.keys.open != nil {
		if b := n.keys.open.buffers[space]; b != nil {
			return b, nil
		}
	}
	return n.openBuffer(space)
}

// Sizes of the buffers of key spaces other than the default one: after the first request, and at
// most. The maximum is lower if there are many key spaces, but at least spaceBufferLeast.
const (
	spaceBufferFirst = 100
	spaceBufferMax   = 10_000
	spaceBufferLeast = 1000
)

// releaseTimeout limits the wait for leases in progress, and then the wait for the log.
const releaseTimeout = 5 * time.Second

// leavingTimeout is the shorter wait for leases when the leader stops. It leaves part of closeTimeout for
// the log.
const leavingTimeout = 2 * time.Second

// buffersOf returns the buffers of the term by key space, or nil if the term is over.
func (n *Node) buffersOf(term uint64) map[string]*keybuf.Buffer {
	n.keys.mu.Lock()
	defer n.keys.mu.Unlock()
	if n.keys.open == nil || n.keys.open.term != term {
		return nil
	}
	return maps.Clone(n.keys.open.buffers) // callers wait for the log without holding the lock
}

// releaseBuffers empties the buffers of the term and returns their keys through the log. It uses as few
// entries as possible, because the leader serves no requests meanwhile. After an error, a buffer gets its
// keys back, unless the outcome is unknown. If a lease in progress times out, releaseBuffers empties no
// buffer; if leaving is set, it skips only that one.
func (n *Node) releaseBuffers(ctx context.Context, term uint64, leaving bool) error {
	buffers := n.buffersOf(term)
	if buffers == nil {
		return ErrNotLeader
	}
	patience := releaseTimeout
	if leaving {
		patience = leavingTimeout
	}
	filled, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var failed error
	for space, b := range buffers {
		if b.Leasing.Lock(filled) == nil {
			defer b.Leasing.Unlock()
			continue
		}
		failed = fmt.Errorf("%w: keys of key space %q are still being leased", ErrBusy, space)
		if !leaving {
			return failed
		}
		delete(buffers, space)
	}
	var releases []release
	for space, b := range buffers {
		left, handedOut := b.Drain()
		if len(left) == 0 && handedOut == 0 {
			continue
		}
		releases = append(releases, release{b, &pb.Command{Op: &pb.Command_Release{
			Release: &pb.Release{Keyspace: space, Grants: left, HandedOut: handedOut}}}})
	}
	for len(releases) > 0 {
		count, bytes := 0, 0
		for count < min(len(releases), propose.MaxEntryCommands) && (count == 0 || bytes < propose.MaxEntryBytes) {
			bytes += proto.Size(releases[count].command)
			count++
		}
		failed = errors.Join(failed, n.release(ctx, releases[:count], bytes))
		releases = releases[count:]
	}
	return failed
}

// release is what one buffer returns.
type release struct {
	buffer  *keybuf.Buffer
	command *pb.Command
}

// release proposes the releases in one log entry.
func (n *Node) release(ctx context.Context, releases []release, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	commands := make([]*pb.Command, len(releases))
	for i, r := range releases {
		commands[i] = r.command
	}
	var returned uint64
	var failed error
	for i, a := range n.proposer.Submit(ctx, commands, bytes) {
		b, op := releases[i].buffer, commands[i].GetRelease()
		if a.Err == nil {
			returned += a.Result.Count
			a.Err = fsm.ResultError(a.Result)
		}
		if a.Err == nil {
			continue
		}
		if a.Result != nil || errors.Is(a.Err, fsm.ErrOutcomeUnknown) || !b.Undrain() {
			b.Abandon(op.Grants)
		}
		failed = a.Err // mostly the same for all
	}
	n.log.Info("buffered keys returned", "keyspaces", len(releases), "count", returned)
	return failed
}

// leaderKeys is the state of the leader's key buffers.
type leaderKeys struct {
	jump    atomic.Uint64 // see drawJump
	seal    atomic.Uint32 // see keys_seal.go
	serving atomic.Int64  // calls that may hold keys from a buffer

	mu      sync.Mutex
	buffers map[string]*keybuf.Buffer // by key space; kept for later terms, but closed
	open    *openBuffers              // nil if no buffer may be open
}
