package sim

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// maxSeasons limits the key spaces of a retirer.
const maxSeasons = 4

// retirer has key spaces without a leading zero. It retires them, and puts them back into use. Its
// requests stay out of the history, like those of the printer.
type retirer struct {
	client
	season int  // the number of its current key space
	exists bool // whether the cluster has confirmed that key space
}

func (r *retirer) space() string { return fmt.Sprint("season", r.season) }

func (r *retirer) work() {
	if r.season == maxSeasons {
		return
	}
	if !r.exists {
		r.open()
		return
	}

	retired, before := r.random.IntN(2) == 0, r.w.office()
	r.w.retiring.Add(1)
	a := r.send(http.MethodPatch, "/v1/keyspaces/"+r.space(), wire.Object("retired", retired))
	r.w.retiring.Add(1)
	if a.Status != http.StatusOK {
		// The change may still take effect at any time, so nothing is known about this key space.
		r.season++
		r.exists = false
		return
	}
	r.w.counts.fault("a key space is retired", retired)

	// A deposed leader may hand out its buffer for a moment, so only the present one is judged.
	if before.leader == nil {
		return
	}
	take := oracle.Op{Kind: oracle.Take, Keyspace: r.space(), Count: 1 + r.random.IntN(20)}
	wire.Decode(&take, r.w.send(before.leader, wire.Encode(take, patience)))
	if r.w.office() == before {
		r.judge(take, retired)
	}
}

func (r *retirer) open() {
	body := wire.Object("name", r.space(), "alphabet", "digits", "length", 6, "prefix", r.space()+"-", "no_leading_zero", true)
	r.exists = r.send(http.MethodPost, "/v1/keyspaces", body).Status/100 == 2
}

func (r *retirer) send(method, path, body string) wire.Answer {
	return r.w.send(r.home, wire.Request{Method: method, Path: path, Body: body, Timeout: patience})
}

// judge sees that a take has found the key space as the retirer has left it.
func (r *retirer) judge(take oracle.Op, retired bool) {
	for _, key := range take.GotKeys {
		if strings.HasPrefix(key, r.space()+"-0") {
			r.w.violate("key spaces", "%s has a leading zero", key)
		}
	}

	// A recovery may have lost the change.
	if r.w.recoveries.Load() > 0 {
		return
	}

	if retired && take.Outcome == oracle.OK {
		r.w.violate("key spaces", "%s is retired, and has issued %v", r.space(), take.GotKeys)
	}
	if !retired && take.Code == "keyspace_retired" {
		r.w.violate("key spaces", "%s is in use again, and refuses: %v", r.space(), take)
	}
	r.w.counts.checked("key spaces", 1)
}

// watchRetirements returns a function that reports whether a retirement has been under way since.
// For a retirement, the leader empties and refills all its buffers.
func (w *world) watchRetirements() (overlaps func() bool) {
	before := w.retiring.Load()
	return func() bool { return before%2 == 1 || w.retiring.Load() != before }
}
