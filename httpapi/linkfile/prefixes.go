package linkfile

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// prefix is the word before the first slash of a short URL, which may or may not be a host. In "go/wiki" that word is a
// host, but in "team/faq" it is the start of the short code. A single cell does not show which is meant.
//
// So such a word counts as a host only if all short URLs of the file start with it. In a file with "go/wiki" and
// "go/jobs", "go" is a host. In a file with "go/wiki" and "team/faq", it is not. The comparison skips cells that
// clearly have a host, such as "https://a.example/x", and remarks such as "to be decided".
type prefix struct {
	cell       string
	host       string // in lower case; "" if the cell has only a code
	isDoubtful bool   // host may be the start of a code
}

// plainHost matches a name with a top-level domain or a port, and an IP address, but not v1.2.
var plainHost = lazy.Regexp(`.\.\pL[\pL\d-]+\.?$|:\d+$|^\d+(\.\d+){3}$|^\[`)

func (s *codes) prefixOf(cell string) prefix {
	host, _ := s.split(cell)
	isSure := host == "" || strings.Contains(cell, "://") || strings.EqualFold(host, s.domain) ||
		strings.ContainsAny(host, ".:[") && plainHost().MatchString(host)
	return prefix{cell: cell, host: strings.ToLower(host), isDoubtful: !isSure}
}

// hasHostOf reports whether two short URLs have the same host. go may be short for go.example.com.
func (p prefix) hasHostOf(other prefix) bool {
	isShortFor := func(a, b prefix) bool { return !b.isDoubtful && strings.HasPrefix(b.host, a.host+".") }
	return p.host == other.host || isShortFor(p, other) || isShortFor(other, p)
}

// prefixes is what the short URLs of a file have shown so far.
type prefixes struct {
	count   int    // of those that could be codes, or start with one
	first   prefix // of these
	other   string // the first short URL with another host than first, or ""
	refused bool   // no doubtful prefix is a host, although the rows may agree
	settled bool   // first.host is a host, whatever follows

	hasBareCode bool
	sure        prefix // the first one with a sure host
	dotted      prefix // the first one whose host is plain, but has no scheme
}

// codeForm matches what can be an alias.
var codeForm = lazy.Regexp(`^[\w-]+(\.+[\w-]+)*$`)

func (all *prefixes) add(p prefix) {
	if p.host != "" && !p.isDoubtful {
		all.sure = cmp.Or(all.sure, p)
		if !strings.Contains(p.cell, "://") {
			all.dotted = cmp.Or(all.dotted, p)
		}
		return
	}

	start, _, _ := strings.Cut(strings.TrimLeft(p.cell, "/"), "/")
	if !codeForm().MatchString(start) || isPlaceholder(p.cell) { // a remark, such as "to be decided"
		return
	}

	all.count++
	all.hasBareCode = all.hasBareCode || p.host == ""
	all.first = cmp.Or(all.first, p)
	if all.other == "" && !p.hasHostOf(all.first) {
		all.other = p.cell
	}
}

// isOpen reports whether further rows can change what check returns.
func (all *prefixes) isOpen() bool { return all.other == "" && !all.refused && !all.settled }

// slashReason is a part of each error of check. Open looks for it, because a file of rejected rows
// lacks the rows that have shown that a prefix is no host.
const slashReason = "has a slash, which a key cannot have"

// check returns an error unless a doubtful prefix is a host.
func (all *prefixes) check(p prefix) error {
	if all.settled && p.hasHostOf(all.first) {
		return nil
	}

	err := fmt.Errorf("the short code %q %s: choose another code; if %q is a host, put http:// before it",
		clip(p.cell), slashReason, clip(p.host))

	unlike := all.first.cell
	if p.hasHostOf(all.first) {
		unlike = all.other
	}
	if unlike == "" {
		return err
	}
	return fmt.Errorf("%w, or correct the rows that lack it, such as %q", err, clip(unlike))
}

// addPrefixes records the short URLs of a row, and returns the doubtful ones that give it a key.
func (d *draft) addPrefixes() (doubts []prefix) {
	s, all := &d.codes, &d.m.prefixes
	if !d.m.KeepCodes || !looksLikeTarget(d.link.URL) { // a hint or a repeated header proves nothing
		return nil
	}

	add := func(cell string, givesKey bool) {
		p := s.prefixOf(cell)
		all.add(p)
		if p.isDoubtful && givesKey && !d.isDomain(p.host) {
			doubts = append(doubts, p)
		}
	}

	if s.short != "" {
		add(s.short, s.code == "" && (s.key+s.alias == "" || len(s.custom) > 0))
	}
	for _, cell := range s.custom[:min(len(s.custom), maxCodes)] {
		p, own := s.prefixOf(cell), s.prefixOf(s.short)
		if s.short == "" || p.host != "" { // a bare code shares the host of its row
			add(cell, true)
		}
		if p.isDoubtful && s.short != "" && !p.hasHostOf(own) { // within one row, a sure host does count
			all.other = cmp.Or(all.other, s.short)
		}
	}

	// Among codes, bit.ly/docs is probably a short URL, but node.js/docs looks the same.
	if all.hasBareCode && all.dotted.cell != "" {
		d.m.note(fmt.Sprintf("in cells such as %q, the name before the slash is read as a host, and is no part of the key", clip(all.dotted.cell)))
	}
	return doubts
}

// isDomain reports whether the user or the cluster has said that a word is a host. With
// Options.KeepDomains, the word is not lost either way: the cluster refuses a domain that it lacks.
func (d *draft) isDomain(word string) bool {
	isServed := d.m.DomainAt != nil && d.m.DomainAt(word) != ""
	return isServed || strings.EqualFold(word, cmp.Or(d.link.Domain, d.m.Domain))
}

// checkPrefixes refuses a row whose code would lose its start.
func (d *draft) checkPrefixes() error {
	all := &d.m.prefixes
	for _, p := range d.addPrefixes() {
		if all.isOpen() {
			d.settle()
		}
		if err := all.check(p); err != nil {
			return err
		}
	}
	return nil
}

// settle looks ahead until it knows whether the first prefix is a host.
func (d *draft) settle() {
	m, all := d.m, &d.m.prefixes
	for o := range d.ahead() {
		later := draft{m: m, c: o.columns}
		later.link.URL = o.cell(o.cells, fieldURL)
		for _, field := range []string{fieldShort, fieldCustom, fieldDomain} {
			later.setCode(field, o.cell(o.cells, field))
		}

		later.addPrefixes()
		if !all.isOpen() {
			return
		}
	}

	// A single row always agrees with itself, which is too little to change a link that exists.
	// Only go/name is so common that it needs no second row.
	p := all.first
	isAlone := all.count == 1 && !p.hasHostOf(all.sure)
	all.refused = !p.isDoubtful || isAlone && m.DomainAt != nil && p.host != "go" && !m.isRejects
	all.settled = !all.refused
	if all.settled {
		m.note(fmt.Sprintf("the short URLs start with %q, so that is read as their host, and is no part of the keys", clip(p.host)+"/"))
	}
}
