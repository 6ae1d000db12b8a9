package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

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
	v.print(op.GotKeys)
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
	v.w.counts.checked("distinct keys", len(keys))
}
