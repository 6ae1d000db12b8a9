package health

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// SlowWrite is far more than a healthy disk takes for a write to the log, even a busy one.
	SlowWrite = 250 * time.Millisecond
	// hiccup is how much time the slow ones of the recent writes may take before they count.
	hiccup = 2 * time.Second
	// recentWrites is how many writes are judged. Even a failing disk is quick now and then.
	recentWrites = 16
	// slowCounts is for how long after the last slow write they count. A disk may recover while nobody writes.
	slowCounts = 10 * time.Second
)

// TimedLog notices when the disk of raft's log is slow.
type TimedLog struct {
	raft.LogStore

	mu      sync.Mutex
	began   time.Time                   // zero between writes
	took    [recentWrites]time.Duration // newest first
	slowAt  time.Time                   // when the last slow write ended
	spell   time.Duration               // how long a write took in the last slow spell
	spellAt time.Time
}

// StoreLogs implements raft.LogStore.
func (l *TimedLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	l.began = time.Now()
	l.mu.Unlock()
	err := l.LogStore.StoreLogs(entries)
	l.mu.Lock()
	defer l.mu.Unlock()
	copy(l.took[1:], l.took[:])
	l.took[0] = time.Since(l.began)
	if l.began.Sub(l.slowAt) > slowCounts && min(l.took[0], l.took[1]) < SlowWrite {
		clear(l.took[1:]) // the disk has recovered from these, so a new slow write must not make them count again
		l.spell = 0
	}
	l.began = time.Time{}
	if l.took[0] >= SlowWrite {
		l.slowAt = time.Now()
		if _, sum := l.longerThan(SlowWrite); sum >= hiccup/2 {
			l.spell, l.spellAt = l.took[0], l.slowAt
		}
	}
	return err
}

// longerThan adds up the recent writes that took at least this long. The caller holds mu.
func (l *TimedLog) longerThan(limit time.Duration) (count int, sum time.Duration) {
	for _, took := range l.took {
		if took >= limit && time.Since(l.slowAt) <= slowCounts {
			count, sum = count+1, sum+took
		}
	}
	return count, sum
}

// Speed returns how long a write takes now, and how much time the slow ones of the recent writes have taken.
func (l *TimedLog) Speed() (each, slowFor time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, slowFor = l.longerThan(SlowWrite)
	if l.took[0] < SlowWrite || slowFor > 0 { // otherwise it is too long ago
		each = l.took[0]
	}
	if running := time.Since(l.began); !l.began.IsZero() && running >= SlowWrite {
		return max(each, running), slowFor + running
	}
	return each, slowFor
}

// recently is Speed for comparisons with a leader. It remembers a slow spell for longer than the leader does, in case
// they have shared it, unless later writes show that the disk has recovered.
func (l *TimedLog) recently() time.Duration {
	each, _ := l.Speed()
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.spellAt) < 2*slowCounts {
		return max(each, l.spell)
	}
	return each
}

// stall returns an error while a write takes longer than the limit.
func (l *TimedLog) stall(limit time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.began.IsZero() || time.Since(l.began) <= max(limit, hiccup) {
		return nil
	}
	return fmt.Errorf("the disk hangs: a write to the log has taken %s so far", time.Since(l.began).Round(time.Second))
}

// Last returns how long the last write took, however long ago.
func (l *TimedLog) Last() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.took[0]
}

// slowerThan describes the disk if several recent writes took longer than the limit, and otherwise returns "".
func (l *TimedLog) slowerThan(limit time.Duration) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	count, sum := l.longerThan(max(limit, SlowWrite))
	if count < 2 || sum < hiccup {
		return ""
	}
	return fmt.Sprintf("too slow: writes to the log take %s", (sum / time.Duration(count)).Round(100*time.Millisecond))
}
