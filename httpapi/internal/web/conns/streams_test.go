package conns

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Otherwise one client could evict all others by announcing large bodies.
func TestBodiesOfAConnectionShareOneWindow(t *testing.T) {
	const window = 1000
	s := NewStreams(4*window, window, nil)
	first := &countedConn{}
	for range 20 {
		check.Equal(t, len(s.add(stream{conn: first, size: 1, body: window})), 0)
	}

	var victims []*countedConn
	for range 4 {
		victims = append(victims, s.add(stream{conn: &countedConn{}, size: 1, body: window})...)
	}
	check.True(t, first.isEvicted, "the oldest connection is evicted")
	check.Equal(t, victims[0], first)
}

// The visits of several proxies arrive in turns. Closing one of their connections makes enough room.
func TestEvictionClosesOnlyWhatItMust(t *testing.T) {
	const limit = 800
	s := NewStreams(limit, 0, nil)
	proxies := make([]countedConn, 4)

	var victims []*countedConn
	for i := range limit + 1 {
		victims = append(victims, s.add(stream{conn: &proxies[i%len(proxies)], size: 1})...)
	}
	check.Equal(t, len(victims), 1)
	check.Equal(t, victims[0], &proxies[0])
}
