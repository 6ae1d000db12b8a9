package chaos

import (
	"context"
	"time"
)

const oracleAccounts = "P7 keys are accounted for"

// account is the number of terms and lost keys at one moment.
type account struct {
	began      time.Time // of the reading
	term, lost uint64
	graceful   int
	restores   int
}

// account reads the numbers from a leader that has filled its buffer: it has then counted the keys that
// previous leaders lost. No election may happen in between.
func (r *run) account() account {
	r.tb.Helper()
	a := account{began: time.Now(), graceful: r.graceful, restores: r.restores}
	r.within(writeWithin, "a leader that has keys", func() (bool, string) {
		leader := r.findLeader()
		if leader == nil {
			return false, "no node leads"
		}
		m, err := readMetrics(leader)
		if err != nil {
			return false, err.Error()
		}
		a.term, a.lost = uint64(m["kgs_term"]), uint64(m[`kgs_keys_lost_total{keyspace="default"}`])
		return m["kgs_leading"] == 1 &&
			m[`kgs_keys_buffered{keyspace="default"}`] > 0 &&
			r.term() == a.term, "its buffer is empty, or an election came in between"
	})
	return a
}

// settle checks how many keys have been lost since its last call: no more than the buffers of all leaders
// that did not transfer their leadership. Each term has at most one leader and ends with its death or with a
// graceful transfer. So the number of terms minus the graceful transfers limits the number of deaths, even if
// there was an election without a fault.
func (r *run) settle(f fault) {
	r.tb.Helper()
	before, now := r.stood, r.account()
	r.stood, r.lost = now, now.lost
	r.checked(oracleAccounts, 1)
	terms, graceful := now.term-before.term, uint64(now.graceful-before.graceful)
	restores := uint64(now.restores - before.restores) // every restore empties the leader's buffer

	// A stall can cause an election, and can make a transfer fail.
	hasStalled := r.hasStalled(before.began)
	if hasStalled {
		graceful = 0
	}

	bound := (terms - min(terms, graceful) + restores) * bufferMax
	r.lostBound += bound
	if f.calm && !hasStalled {
		r.calm++
		if terms > 0 {
			r.needless++
			r.logf("  %d new terms, although nothing was wrong with the leader", terms)
		}
	}
	if lost := now.lost - before.lost; lost > bound {
		r.violatef(oracleAccounts, "%s: %d keys lost in %d terms, %d of which ended with a transfer: at most %d are allowed", f.class, lost, terms, graceful, bound)
	}
}

const oracleElections = "P9 a healthy leader stays"

// calmShare is the share of the calm faults, 1/calmShare, that an election may follow: on a busy machine
// the leader's process may get no CPU time for longer than its followers wait.
const calmShare = 4

// judgeCalm checks that leaders were not deposed without a reason.
func (r *run) judgeCalm() {
	r.checked(oracleElections, r.calm)
	if r.needless > 1+r.calm/calmShare {
		r.violatef(oracleElections, "%d of %d faults that did not concern the leader were followed by an election", r.needless, r.calm)
	}
}

// audit checks that every generated key is either unused or used.
func (r *run) audit() {
	space, err := r.api().Keyspace(context.Background(), "default")
	if err != nil {
		r.violatef(oracleAccounts, "key space: %v", err)
		return
	}
	r.checked(oracleAccounts, 1)
	if space.Generated != space.Unused+space.Used {
		r.violatef(oracleAccounts, "%d keys generated, %d unused and %d used", space.Generated, space.Unused, space.Used)
	}
	if given, _ := r.history.counts(); uint64(given) > space.Used {
		r.violatef(oracleAccounts, "clients have received %d keys, but only %d are used", given, space.Used)
	}
}
