package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// The users in this file create small key spaces of their own, and change their settings.

// printer prints vouchers from small key spaces, across restores and recoveries. It uses them up,
// and lets them grow from the start or only then. No text may come twice (P1). Its requests stay
// out of the history, whose judges follow only the default key space through a recovery.
type printer struct {
	w       *world
	random  *rand.Rand
	spaces  int // a name is never used again: after a loss, the key space would need a higher floor
	printed map[string]bool
}

func (v *printer) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(v.random.IntN(int(time.Second)))):
		}
		if alive := v.w.alive(); len(alive) > 0 {
			v.work(alive[v.random.IntN(len(alive))])
		}
	}
}

func (v *printer) work(p *process) {
	if v.spaces == 0 || v.spaces < 3 && v.random.IntN(15) == 0 {
		v.spaces++
		name := fmt.Sprint("p", v.spaces)
		size, noLeadingZero := 1_000_000, v.random.IntN(2) == 0
		if noLeadingZero {
			size = 900_000
		}
		v.w.send(p, wire.Request{
			Method:  http.MethodPost,
			Path:    "/v1/keyspaces",
			Timeout: patience,
			Body: wire.Object("name", name, "alphabet", "digits", "length", 6, "prefix", name+"-",
				"no_leading_zero", noLeadingZero, "grow", v.random.IntN(2) == 0, "floor", size-3000),
		})
		return
	}
	op := oracle.Op{
		Kind:     oracle.Take,
		Keyspace: fmt.Sprint("p", 1+v.random.IntN(v.spaces)),
		Count:    1 + v.random.IntN(300),
	}
	wire.Decode(&op, v.w.send(p, wire.Encode(op, patience)))
	if op.Code == "keyspace_exhausted" {
		v.w.send(p, wire.Request{
			Method:  http.MethodPatch,
			Path:    "/v1/keyspaces/" + op.Keyspace,
			Body:    wire.Object("grow", true),
			Timeout: patience,
		})
	}
	if op.Code == "keyspace_suspended" {
		v.resume(p, op.Keyspace)
	}
	v.print(op.GotKeys)
}

// printerSpace matches the names of the key spaces that work creates.
var printerSpace = regexp.MustCompile(`^p\d+$`)

// resume gives the cluster the vouchers that were printed, and ends the suspension of their key space.
func (v *printer) resume(p *process, name string) {
	var space suspendable
	v.w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/keyspaces/" + name, Timeout: patience}).Decode(&space)
	if space.Suspension == "" {
		return
	}

	// The vouchers of other key spaces merely count as invalid.
	if v.w.listInUse(p, name, slices.Sorted(maps.Keys(v.printed))) {
		v.w.counts.fault("a key space is resumed with its keys", v.w.resume(p, space))
	}
}

// open creates a key space unless it exists, and prints some vouchers. It reports whether it was new.
func (v *printer) open(p *process, name string) (created bool) {
	if p == nil {
		return false
	}
	a := v.w.send(p, wire.Request{
		Method:  http.MethodPost,
		Path:    "/v1/keyspaces",
		Timeout: heartbeat,
		Body:    wire.Object("name", name, "alphabet", "digits", "length", 6, "prefix", name+"-"),
	})
	op := oracle.Op{Kind: oracle.Take, Keyspace: name, Count: 500}
	wire.Decode(&op, v.w.send(p, wire.Encode(op, heartbeat)))
	v.print(op.GotKeys)
	return a.Status == http.StatusCreated && op.Outcome == oracle.OK
}

func (v *printer) print(keys []string) {
	for _, key := range keys {
		if v.printed[key] {
			v.w.violate("distinct keys", "the voucher %s was issued twice", key)
			return
		}
		v.printed[key] = true
	}
}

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

	// Waiting for the turn could delay the request into a lull.
	select {
	case r.w.buffersTurn <- struct{}{}:
	default:
		return
	}

	retired, before := r.random.IntN(2) == 0, r.w.office()
	a := r.send(http.MethodPatch, "/v1/keyspaces/"+r.space(), wire.Object("retired", retired))
	<-r.w.buffersTurn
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
}
