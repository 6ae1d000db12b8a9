package httpapi

import (
	"context"
	"runtime"
	"sync"
	"time"
)

const (
	maxHashing       = 4   // hashes at once, with 8 cores or more
	maxHashQueue     = 256 // requests that wait for a hash; those with a token may exceed it as much again
	maxHashesPerUser = 32  // of these, from one token or address
)

// hashing bounds the time and memory that password hashes take, so that raft and redirects always have enough. It
// uses at most every second core, for half of the time. Clients take turns.
type hashing struct {
	slots *slots

	mu     sync.Mutex
	queued int
	of     map[limiterKey]int
}

func newHashing() *hashing {
	return &hashing{slots: newSlots(min(max(runtime.GOMAXPROCS(0)/2, 1), maxHashing)), of: map[limiterKey]int{}}
}

var errHashingBusy = refusef(kindBusy, "this node is checking too many passwords; try again in a moment")

// run calls hash when it is the client's turn. It returns errHashingBusy if the queue is full or ctx ends first.
func (h *hashing) run(ctx context.Context, client limiterKey, hash func()) error {
	if ctx.Err() != nil || !h.enter(client) {
		return errHashingBusy
	}
	defer h.leave(client)
	release, err := h.slots.take(ctx, client, "passwords")
	if err != nil {
		return errHashingBusy
	}
	defer func(start time.Time) { time.AfterFunc(time.Since(start), release) }(time.Now())
	hash()
	return nil
}

func (h *hashing) enter(client limiterKey) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	limit := maxHashQueue
	if client.token != "" { // an owner must be able to change a password while visitors fill the queue
		limit *= 2
	}
	if h.queued >= limit || h.of[client] == maxHashesPerUser {
		return false
	}
	h.queued++
	h.of[client]++
	return true
}

func (h *hashing) leave(client limiterKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queued--
	if h.of[client]--; h.of[client] == 0 {
		delete(h.of, client)
	}
}
