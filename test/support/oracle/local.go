package oracle

import (
	"fmt"
	"slices"
)

// LocalReads sees what P6 promises for local reads and redirects: a link whose
// creation was acknowledged is found unless it may be deleted, a URL was the
// link's at some time, and who stays on one node sees its own changes at once.
func LocalReads(h *History, r Rules) []Violation {
	var found []Violation
	report := func(e *effect, format string, args ...any) {
		found = append(found, Violation{"local reads", fmt.Sprintf(format, args...) + ": " + e.String()})
	}
	all := effects(h.Ops(), r)
	past := pastOf(all)
	for _, e := range all {
		local := e.Kind == Redirect || e.Kind == Get && e.Level == LevelLocal
		if !local || e.Outcome == Unknown {
			continue
		}
		w := past.links[e.Key]
		if e.Outcome == Refused {
			if c := w.acknowledged(e); c != nil && !w.mayBeDeleted(e) && !past.undone(c, e) {
				report(e, "not found, although acknowledged before by %v", c)
			}
			continue
		}
		if !w.wasCurrent(e) {
			report(e, "a URL that the link never had")
		} else if own := w.ownBefore(e); own != nil && !e.Behind && !past.currentSince(own, e) && !past.undone(own, e) {
			report(e, "the client's own change, through the same node, is not seen, %v, among %v", own, w)
		}
	}
	return found
}

// undone: a restore that may have come between the write and the read may have brought
// back what was read, "" for no link.
func (p *past) undone(write, read *effect) bool {
	return slices.ContainsFunc(p.restores, func(r *effect) bool {
		return !write.later(r) && r.from <= read.to && p.held(read.Key, r, p.restores)[read.GotURL]
	})
}

// acknowledged is a creation that was acknowledged before the read began.
func (w writes) acknowledged(read *effect) *effect {
	for _, e := range w {
		if e.Kind == Create && e.Outcome == OK && e.to < read.from {
			return e
		}
	}
	return nil
}

func (w writes) mayBeDeleted(read *effect) bool {
	for _, e := range w {
		if e.Kind == Delete && e.from <= read.to {
			return true
		}
	}
	return false
}

func (w writes) wasCurrent(read *effect) bool {
	for _, e := range w {
		if e.Kind != Delete && e.URL == read.GotURL && e.from <= read.to {
			return true
		}
	}
	return false
}

// ownBefore is the client's last change through the node that was acknowledged
// before the read began.
func (w writes) ownBefore(read *effect) *effect {
	var last *effect
	for _, e := range w {
		for _, try := range e.tries {
			_, to := try.span()
			own := try.Outcome == OK && try.Client == read.Client && try.Node == read.Node && to < read.from
			if own && (last == nil || e.later(last)) {
				last = e
			}
		}
	}
	return last
}

// currentSince: the URL that was read may have been the link's after own. Only a restore ends a deletion.
func (p *past) currentSince(own, read *effect) bool {
	for _, e := range p.links[read.Key] {
		between := func(r *effect) bool { return !r.later(e) && p.revives(r, own, read) }
		if e.Kind != Delete &&
			e.URL == read.GotURL &&
			e.from <= read.to &&
			!own.later(e) &&
			(own.Kind != Delete || slices.ContainsFunc(p.restores, between)) {
			return true
		}
	}
	return false
}

// revives reports whether a restore may have ended a deletion before the read. Its backup must lack the
// deletion. It must also hold the link, or else somebody must have created the link again.
func (p *past) revives(restore, deletion, read *effect) bool {
	if deletion.later(restore) || restore.from > read.to {
		return false
	}
	if backup := p.backups[restore.File]; backup != nil && deletion.before(backup) {
		return false
	}

	for url := range p.held(read.Key, restore, p.restores) {
		if url != "" {
			return true
		}
	}
	return slices.ContainsFunc(p.links[read.Key], func(e *effect) bool {
		return e.Kind == Create && !deletion.later(e) && !restore.later(e) && e.from <= read.to
	})
}
