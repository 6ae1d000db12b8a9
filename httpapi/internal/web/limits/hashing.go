package limits

import (
	"context"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/internal/cores"
)

const (
	maxHashing       = 4   // hashes at once, with 8 cores or more
	maxHashQueue     = 256 // requests that wait for a hash; those with a token may exceed it as much again
	maxHashesPerUser = 32  // of these, from one token or address
)

// Hashing limits the CPU time and the memory that password hashing takes, so that raft and redirects always have
// enough. It uses at most half of the cores, and after each hash it pauses for as long as that hash took. Waiting
// clients take turns.
type Hashing struct {
	slots   *Slots
	batches *Slots

	mu     sync.Mutex
	queued int
	of     map[Client]int
}

// NewHashing returns a Hashing for the cores of this process.
func NewHashing() *Hashing {
	n := min(max(cores.Usable()/2, 1), maxHashing)
	return &Hashing{
		slots:   NewSlots(n, "passwords"),
		batches: NewSlots(n, "batches with passwords"),
		of:      map[Client]int{},
	}
}

// Slots returns the slots in which hashes run, for metrics.
func (h *Hashing) Slots() *Slots { return h.slots }

// Batches returns the slots that a batch holds from its first call of Run to its last. If all
// batches took turns hash by hash, they would all run out of time together.
func (h *Hashing) Batches() *Slots { return h.batches }

var errHashingBusy = problem.Busy.Errorf("this node is checking too many passwords; try again in a moment")

// Run calls hash when it is the client's turn. It returns errHashingBusy if the queue is full
// or ctx ends first.
func (h *Hashing) Run(ctx context.Context, client Client, hash func()) error {
	if ctx.Err() != nil || !h.enter(client) {
		return errHashingBusy
	}
	defer h.leave(client)
	release, err := h.slots.Take(ctx, client)
	if err != nil {
		return errHashingBusy
	}
	defer func(start time.Time) { time.AfterFunc(time.Since(start), release) }(time.Now())
	hash()
	return nil
}

func (h *Hashing) enter(client Client) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	limit := maxHashQueue
	if client.Token != "" { // an owner must be able to change a password while visitors fill the queue
		limit *= 2
	}
	if h.queued >= limit || h.of[client] == maxHashesPerUser {
		h.slots.refused.Add(1)
		return false
	}
	h.queued++
	h.of[client]++
	return true
}

func (h *Hashing) leave(client Client) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queued--
	h.of[client]--
	if h.of[client] == 0 {
		delete(h.of, client)
	}
}
