package sim

import (
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// life is that of a cluster between two recoveries. Its log begins with what the survivor
// of the one before had.
type life struct {
	since, until *oracle.Recovery // nil: the run's begin, or its end
	log          []fsm.LogEntry
	index        uint64 // of the log's end
	digest       [32]byte
}

// endLife keeps the log of the cluster that was lost, and begins the survivor's.
func (w *world) endLife(recovery *oracle.Recovery, members []*member, survivor *member) {
	newest := survivor
	for _, m := range members {
		w.archive.Add(m.disk.Log.UpTo(m.knows))
		m.disk.Log.GiveUp()
		if m.disk.IsAhead(newest.disk) {
			newest = m
		}
	}
	// All that was committed is in the newest log, and had its node been the next leader,
	// the rest of it would have been, too.
	_, end := newest.disk.End()
	w.archive.Add(newest.disk.Log.UpTo(end))
	ended := life{since: w.since(), until: recovery, index: end}
	var err error
	if ended.log, err = w.archive.Commands(end); err != nil {
		w.violate("replay", "%v", err)
		ended.index = 0
	}
	for _, text := range w.archive.Disagreements() {
		w.violate("equal logs", "%s", text)
	}
	w.lives = append(w.lives, ended)
	w.recoveries.Add(1)
	w.mu.Lock()
	w.acks = nil
	w.mu.Unlock()
	w.archive, recovery.Shared = w.archive.Fork(survivor.disk.Log, recovery.Last)
	w.note("%s has %d entries, %d of them its own, of %d", survivor.id, recovery.Last, recovery.Last-recovery.Shared, end)
	survivor.disk.Log.KeepIn(w.archive)
}

// since is the last recovery, nil if there was none.
func (w *world) since() *oracle.Recovery {
	if len(w.lives) == 0 {
		return nil
	}
	return w.lives[len(w.lives)-1].until
}

// judgeHistory looks at what the clients saw and at what was committed. It needs
// no cluster, and no virtual time.
func (w *world) judgeHistory() {
	history := w.history
	for _, ended := range w.lives {
		if history, _ = w.judgeLife(ended, history); history == nil {
			return
		}
	}
	last := life{since: w.since(), index: w.ended.index, digest: w.ended.digest}
	var err error
	if last.log, err = w.archive.Commands(last.index); err != nil {
		w.violate("replay", "%v", err)
		last.index = 0
	}
	history, witnessed := w.judgeLife(last, history)
	if history == nil {
		return
	}
	w.accept(oracle.Sweep(witnessed, w.rules(), w.ended.seen.read, w.ended.seen.nodes))
	w.counts.sum(w.history.Ops())
	w.judgeFailovers()
}

// judgeLife judges one life. It returns the history as the life's log has it, nil if that is
// not known, and the life's own part with what the log knows of requests of unknown outcome.
func (w *world) judgeLife(l life, history *oracle.History) (known, witnessed *oracle.History) {
	rules := w.rules()
	if l.until == nil {
		rules.Counters = w.ended.counters
	}

	var replayed *oracle.Replayed
	if l.index > 0 {
		replayed = w.replay(l)
	}
	if l.since != nil {
		if replayed == nil {
			return nil, nil
		}
		history = replayed.Survived(history, *l.since)
	}
	known = history
	if l.until != nil {
		history = l.until.Before(history)
	}
	witnessed = history
	if replayed != nil {
		w.accept(replayed.Check(history, rules))
		witnessed = replayed.Resolve(history, rules)
	}
	for _, judge := range []struct {
		history *oracle.History
		see     func(*oracle.History, oracle.Rules) []oracle.Violation
	}{
		{history, oracle.DistinctKeys},
		{history, oracle.DistinctSequences},
		{history, oracle.Idempotent},
		{witnessed, oracle.Linearizable},
		{history, oracle.LocalReads},
	} {
		w.accept(judge.see(judge.history, rules))
	}
	return known, witnessed
}

// replay has the reference replay a committed log, nil if it cannot. It compares the end
// with the nodes' state, if that is known.
func (w *world) replay(l life) *oracle.Replayed {
	replayed, found := oracle.Replay(l.log, nil)
	w.accept(found)
	if len(found) > 0 {
		return nil
	}
	if l.until == nil && replayed.Digest != l.digest {
		w.violate("replay", "the replayed log ends at %d with the digest %x, the nodes are at %d with %x",
			replayed.Index, replayed.Digest, l.index, l.digest)
	}
	return replayed
}
