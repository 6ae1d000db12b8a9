package fsm

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A link under a key that is not watched costs every node a lookup in the store.
func TestDirectLeasesDoNotDisplaceTheBuffer(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 1000))
	buffered := d.ok(lease(digits, 100)).Grants[0]
	for range 2 * maxWatched {
		d.ok(cmd(&pb.Lease{Keyspace: digits, Count: 1, Direct: true}))
	}
	equal(t, d.m.watched[0].lease, buffered.Lease)
	equal(t, len(d.m.watched), 1+maxWatched/2)
}
