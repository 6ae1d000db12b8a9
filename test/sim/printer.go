package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/oracle"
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
		v.w.send(p, request{method: http.MethodPost, path: "/v1/keyspaces", timeout: patience,
			body: object("name", name, "alphabet", "digits", "length", 6, "prefix", name+"-", "grow", v.random.IntN(2) == 0, "floor", 1_000_000-3000)})
		return
	}
	op := oracle.Op{Kind: oracle.Take, Keyspace: fmt.Sprint("p", 1+v.random.IntN(v.spaces)), Count: 1 + v.random.IntN(300)}
	decode(&op, v.w.send(p, encode(op, patience)))
	if op.Code == "keyspace_exhausted" {
		v.w.send(p, request{method: http.MethodPatch, path: "/v1/keyspaces/" + op.Keyspace, body: object("grow", true), timeout: patience})
	}
	v.print(op.GotKeys)
}

// open creates a key space unless it exists, and prints some vouchers. It reports whether it was new.
func (v *printer) open(p *process, name string) (created bool) {
	if p == nil {
		return false
	}
	a := v.w.send(p, request{method: http.MethodPost, path: "/v1/keyspaces", timeout: heartbeat,
		body: object("name", name, "alphabet", "digits", "length", 6, "prefix", name+"-")})
	op := oracle.Op{Kind: oracle.Take, Keyspace: name, Count: 500}
	decode(&op, v.w.send(p, encode(op, heartbeat)))
	v.print(op.GotKeys)
	return a.status == http.StatusCreated && op.Outcome == oracle.OK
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
