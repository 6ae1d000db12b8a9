//go:build linux

package main

import (
	"context"
	"log"
	"math"
	"math/rand/v2"
	"time"
)

// schedule decides when stalls begin, how long they last, and which processes they hit.
type schedule struct {
	random  *rand.Rand
	longest time.Duration
	log     *log.Logger
}

// run stalls the process root, which must be a child of this process, and its descendants until ctx ends.
func (s *schedule) run(ctx context.Context, root int) {
	var length time.Duration
	for sleep(ctx, length+s.pause()) {
		length = s.length()
		kind, choice := s.random.IntN(4), s.random.Float64()

		tree := readTree(root)
		if len(tree) == 0 {
			return
		}
		victims, whom := tree, "all"
		switch kind {
		case 0:
			victims, whom = tree[:1], "itself"
		case 1, 2:
			victim := tree[int(choice*float64(len(tree)))]
			victims, whom = []*process{victim}, victim.String()
		}

		s.log.Printf("%v: %s", length.Round(time.Millisecond), whom)
		stall(victims, func() { sleep(ctx, length) })
		for _, p := range tree {
			p.handle.Release()
		}
	}
}

// pause is often short, because the tests of most packages take only milliseconds.
func (s *schedule) pause() time.Duration { return s.between(s.longest/1000, s.longest/2) }

// length returns long stalls, which outlast timeouts, and short ones, which reorder events.
func (s *schedule) length() time.Duration {
	if s.random.IntN(4) == 0 {
		return s.between(s.longest/2, s.longest)
	}
	return s.between(s.longest/200, s.longest/2)
}

// between draws a duration for which each order of magnitude is equally likely.
func (s *schedule) between(least, most time.Duration) time.Duration {
	least = max(least, 1)
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), s.random.Float64()))
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
