package oracle

import "time"

// phase is where a name stands, as far as clients can know.
type phase uint8

const (
	free     phase = iota // given to nobody; a key may still be used, in a leader's buffer
	leased                // taken by somebody, or given back and taken anew
	returned              // resting, or unused again
	bound                 // names a link
	deleted               // named one
)

// keyState is the sequential model of one name.
type keyState struct {
	phase   phase
	receipt string // of the lease
	alias   bool   // bound as an alias, or burned: not a key that was leased
	blocked bool   // by a restore; only the replay knows whether that has kept its lease
	lost    bool   // burned by a recovery that lost its lease; the receipt still permits one link
	url     string
	free    time.Duration // when a key that was returned may be leased again
	logged  int           // steps so far whose place in the log is known
	saved   *savedState
}

// savedState is what a backup holds of the name, and those before it.
type savedState struct {
	file   string
	state  keyState
	before *savedState
}

// step is a request about one name. Those whose place in the log is known come
// in its order: so many have a lower index. Backups come after the changes of
// the index whose state they hold.
type step struct {
	*effect
	lower      int
	quarantine time.Duration
}

func (s keyState) binds(alias bool, url string) keyState {
	return keyState{phase: bound, alias: alias, url: url, blocked: s.blocked}
}

// apply is one step of the model: false if the request cannot have seen in this
// state what it saw. A request of unknown outcome fits in any state; where it
// cannot have its effect, it has none.
func (s keyState) apply(e step, isKey bool) (ok bool, next keyState) {
	if e.Index != 0 && s.logged < e.lower {
		return false, s
	}
	switch e.Outcome {
	case OK:
		ok, next = s.accepts(e)
	case Refused:
		ok, next = s.refuses(e.effect, isKey), s
	default:
		if ok, next = s.accepts(e); !ok {
			ok, next = true, s
		}
	}
	if next.logged = s.logged; e.Index != 0 {
		next.logged++
	}
	if next.saved = s.saved; e.Kind == Backup {
		next.saved = &savedState{e.File, s, s.saved}
	}
	return ok, next
}

// restored is the state after a restore: the backup's link; else, if anything has
// ever been done with the name, it is burned, as if a link had been deleted. A
// key that was taken before cannot be returned, but may get its first link.
func (s keyState) restored(e step) (bool, keyState) {
	for b := s.saved; b != nil; b = b.before {
		switch {
		case b.file != e.File:
		case b.state.phase == bound:
			return true, keyState{phase: bound, alias: b.state.alias, url: b.state.url, blocked: true}
		case b.state.phase == free && s.phase == free:
			return true, s
		case b.state.phase != deleted && (s.phase == leased || s.phase == returned && s.free <= e.Return):
			return true, keyState{phase: leased, blocked: true}
		default:
			return true, keyState{phase: deleted, alias: s.alias || s.phase == returned, blocked: true}
		}
	}
	return false, s
}

// recovered is the state after a recovery. Keys that were given in what is lost, or
// returned, are burned; no receipt from before is good for a return any more.
func (s keyState) recovered(lost bool) keyState {
	if lost || s.phase == returned {
		return keyState{phase: deleted, alias: true, lost: lost}
	}
	s.receipt = ""
	return s
}

func (s keyState) accepts(e step) (bool, keyState) {
	fresh := s.phase == free || s.phase == returned
	switch e.Kind {
	case Take:
		return fresh, keyState{phase: leased, receipt: e.GotReceipt}
	case Create:
		if e.TakenKey != "" {
			if s.lost && e.Receipt != "" {
				return true, s.binds(false, e.URL)
			}

			// A key that was leased again may have been lost with a leader's buffer. Then who
			// had it before is as good as anybody.
			return s.phase == leased || s.phase == returned && s.free <= e.Return, s.binds(false, e.URL)
		}
		return fresh, s.binds(e.Alias != "", e.URL)
	case Get, Redirect:
		return s.phase == bound && s.url == e.GotURL, s
	case Update:
		return s.phase == bound, s.binds(s.alias, e.URL)
	case Delete:
		return s.phase == bound, keyState{phase: deleted, alias: s.alias, blocked: s.blocked}
	case Backup:
		return true, s
	case Restore:
		return s.restored(e)
	case Recover:
		return true, s.recovered(len(e.GotKeys) > 0)
	default: // Return
		return s.phase == leased && s.receipt == e.Receipt, keyState{phase: returned, free: e.Call + e.quarantine}
	}
}

// refuses: the verdict is right in this state.
func (s keyState) refuses(e *effect, isKey bool) bool {
	linked := s.phase == bound || s.phase == deleted
	switch e.Code {
	case "alias_taken":
		return s.phase != free || isKey
	case "key_not_taken":
		return s.blocked || !(s.phase == leased || linked && !s.alias)
	case "key_bound":
		return linked && !s.alias
	case "not_returnable": // of several keys another one may be the reason
		return len(e.Keys) > 1 || s.phase != leased || s.receipt != e.Receipt
	default: // link_not_found
		return s.phase != bound
	}
}
