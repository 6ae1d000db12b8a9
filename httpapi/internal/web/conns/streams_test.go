package conns

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Otherwise one client could evict all others by announcing large bodies.
func TestBodiesOfAConnectionShareOneWindow(t *testing.T) {
	const window = 1000
	p := &pool{limit: 4 * window, window: window}
	first := &countedConn{}
	for range 20 {
		_, victims := p.add(stream{conn: first, size: 1, body: window})
		check.Equal(t, len(victims), 0)
	}

	var victims []*countedConn
	for range 4 {
		_, more := p.add(stream{conn: &countedConn{}, size: 1, body: window})
		victims = append(victims, more...)
	}
	check.True(t, first.isEvicted.Load(), "the oldest connection is evicted")
	check.Equal(t, victims[0], first)
}

// The visits of several proxies arrive in turns. Closing one of their connections makes enough room.
func TestEvictionClosesOnlyWhatItMust(t *testing.T) {
	const limit = 800
	p := &pool{limit: limit}
	proxies := make([]countedConn, 4)

	var victims []*countedConn
	for i := range limit + 1 {
		_, more := p.add(stream{conn: &proxies[i%len(proxies)], size: 1})
		victims = append(victims, more...)
	}
	check.Equal(t, len(victims), 1)
	check.Equal(t, victims[0], &proxies[0])
}
