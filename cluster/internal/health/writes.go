package health

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// SlowWrite is far more than a sound disk takes for a write to the log, even a busy one.
	SlowWrite = 250 * time.Millisecond
	// hiccup is how much time slow writes may take in a row before they count.
	hiccup = 2 * time.Second
	// writesCount is for how long the last writes count. A disk may recover while nobody writes.
	writesCount = 10 * time.Second
)

// TimedLog notices when the disk of raft's log is slow.
type TimedLog struct {
	raft.LogStore

	mu           sync.Mutex
	began, ended time.Time     // began is zero between writes
	last, before time.Duration // of the last two writes
	spell        time.Duration // of the last write in a slow spell
	spellAt      time.Time
	slow         time.Duration // of all writes since the last one that was not slow
}

// StoreLogs implements raft.LogStore.
func (l *TimedLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	l.began = time.Now()
	l.mu.Unlock()
	err := l.LogStore.StoreLogs(entries)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.before, l.last = l.last, time.Since(l.began)
	l.began, l.ended = time.Time{}, time.Now()
	if l.slow += l.last; l.last < SlowWrite {
		l.slow = 0
	} else if l.slow >= hiccup/2 {
		l.spell, l.spellAt = l.last, l.ended
	}
	return err
}

// Speed returns how long a write takes now, and how much time slow writes have taken in a row.
func (l *TimedLog) Speed() (each, slowFor time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if running := time.Since(l.began); !l.began.IsZero() && running >= SlowWrite {
		return max(l.last, running), l.slow + running
	}
	if time.Since(l.ended) > writesCount {
		return 0, 0
	}
	return l.last, l.slow
}

// recently is Speed for comparisons with a leader. It remembers a slow spell for longer than the leader does, in case
// that they have shared it.
func (l *TimedLog) recently() time.Duration {
	each, _ := l.Speed()
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.spellAt) < 2*writesCount {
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
	return l.last
}

// slowerThan describes the disk if its last two writes both took longer than the limit, and that is no
// hiccup. Otherwise it returns "".
func (l *TimedLog) slowerThan(limit time.Duration) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if min(l.last, l.before) <= limit || l.slow < hiccup || time.Since(l.ended) > writesCount {
		return ""
	}
	return fmt.Sprintf("too slow: a write to the log takes %s", l.last.Round(100*time.Millisecond))
}
