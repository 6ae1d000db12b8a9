package oracle

import "slices"

// past is all that happened to links, or may have.
type past struct {
	links    map[string]writes
	restores []*effect
	backups  map[string]*effect // by file
}

// writes are the changes to one link that happened or may have.
type writes []*effect

func pastOf(all []*effect) *past {
	p := &past{links: map[string]writes{}, backups: map[string]*effect{}}
	for _, e := range all {
		switch {
		case e.Outcome == Refused, e.Limits != "":
		case e.Kind == Restore:
			p.restores = append(p.restores, e)
		case e.Kind == Backup:
			p.backups[e.File] = e
		case e.Kind == Create || e.Kind == Update || e.Kind == Delete:
			for _, key := range e.names() {
				p.links[key] = append(p.links[key], e)
			}
		}
	}
	return p
}

// urls are set for each URL that a link may have, "" if it may not be there.
type urls map[string]bool

// end is what the link may be when all is done.
func (p *past) end(key string) urls { return p.at(key, nil, p.restores) }

// held is what the backup that a restore took may hold of the link; without one in the
// history, nothing.
func (p *past) held(key string, restore *effect, others []*effect) urls {
	if backup := p.backups[restore.File]; backup != nil {
		return p.at(key, backup, others)
	}
	return urls{"": true}
}

// at is what the link may be at a backup, nil for the end: what it was at the last
// restore before, with what came since.
func (p *past) at(key string, moment *effect, restores []*effect) urls {
	possible := urls{}
	if !slices.ContainsFunc(restores, func(r *effect) bool { return r.before(moment) }) {
		p.links[key].since(nil, moment, urls{"": true}, possible)
	}
	for i, last := range restores {
		if last.after(moment) || slices.ContainsFunc(restores, func(r *effect) bool {
			return r.later(last) && r.before(moment)
		}) {
			continue
		}
		others := slices.Delete(slices.Clone(restores), i, i+1) // a backup is older than what is restored from it
		p.links[key].since(last, moment, p.held(key, last, others), possible)
	}
	return possible
}

// since adds what the link may be at a moment if it was one of from at the restore,
// which was the last one; nil is the beginning.
func (w writes) since(restore, moment *effect, from, possible urls) {
	var maybe, sure writes
	for _, e := range w {
		if e.after(moment) || restore != nil && restore.later(e) {
			continue
		}
		maybe = append(maybe, e)
		if e.before(moment) && (restore == nil || e.later(restore)) {
			sure = append(sure, e)
		}
	}
	if slices.ContainsFunc(sure, func(e *effect) bool { return e.Kind == Delete }) {
		possible[""] = true // for good
		return
	}
	for _, e := range maybe {
		if e.Kind == Delete {
			possible[""] = true
		} else if !slices.ContainsFunc(sure, func(o *effect) bool { return o.later(e) }) {
			possible[e.URL] = true
		}
	}
	if len(sure) == 0 {
		for url := range from {
			possible[url] = true
		}
	}
}

// before: it happened, and a backup has it; nil is the end.
func (e *effect) before(moment *effect) bool {
	switch {
	case e.Outcome != OK:
		return false
	case moment == nil:
		return true
	case e.Index != 0 && moment.Index != 0:
		return e.Index <= moment.Index
	}
	return e.to < moment.from
}

// after: no backup of that moment has it; nil is the end.
func (e *effect) after(moment *effect) bool { return moment != nil && e.later(moment) }
