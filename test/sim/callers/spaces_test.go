package callers

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// form is the alphabet and the length of a small key space.
type form struct {
	alphabet string
	length   int
	size     int
	folds    bool // it may ignore case
}

var forms = []form{
	{alphabet: "digits", length: 6, size: 1_000_000, folds: true},
	{alphabet: "crockford32", length: 4, size: 1 << 20, folds: true},
	{alphabet: "0-9A-F", length: 5, size: 1 << 20, folds: true},
	{alphabet: "0-7_-", length: 6, size: 1_000_000},
}

// space is a key space. Its prefix tells its keys from all others.
type space struct {
	form
	name, prefix string
	definition   string // the body of its creation

	exists         bool
	ignoresCase    bool
	standalone     bool
	requireReceipt bool
	hasDefault     bool // nobody has set requireReceipt, so writers need receipts
}

// planSpaces draws the key spaces. The last one with links is only created during the run, when some
// of its keys may be aliases already.
func (w *world) planSpaces() {
	early := w.drawSpace("early", "E-", pick(w, forms))
	late := w.drawSpace("late", "L-", pick(w, forms))
	w.spaces = []*space{early, late}

	early.standalone = w.oneIn(6)
	for _, s := range w.spaces {
		s.definition = wire.Merge(s.definition, wire.Object("standalone", s.standalone))
		s.hasDefault = !s.standalone && w.oneIn(3)
		if !s.hasDefault {
			s.requireReceipt = !s.standalone && w.oneIn(2)
			s.definition = wire.Merge(s.definition, wire.Object("require_receipt", s.requireReceipt))
		}
	}
	w.createSpace(early)

	codes := w.drawSpace(gifts, "G-", pick(w, forms[:3]))
	w.must("POST /v1/keyspaces", wire.Merge(codes.definition, wire.Object("redeemable", true, "restricted", false)))
}

func (w *world) drawSpace(name, prefix string, f form) *space {
	s := &space{form: f, name: name, prefix: prefix, ignoresCase: f.folds && w.oneIn(2)}
	fields := []any{
		"name", name,
		"prefix", prefix,
		"alphabet", f.alphabet,
		"length", f.length,
		"case_insensitive", s.ignoresCase,
		"check", w.oneIn(3),
		"grow", !w.oneIn(3),
	}
	if w.oneIn(2) {
		fields = append(fields, "floor", f.size-400)
	}
	if w.oneIn(3) {
		fields = append(fields, "blocklist", []string{"123", "234", "345", "456", "567"})
	}

	s.definition = wire.Object(fields...)
	return s
}

// createSpace creates a key space, or repeats its creation. The latter is refused if a setting has changed.
func (w *world) createSpace(s *space) {
	if s.exists {
		w.send("create a key space again", admin, request("POST /v1/keyspaces", s.definition, ""))
		return
	}

	w.must("POST /v1/keyspaces", s.definition)
	s.exists = true
}

func (w *world) createAnySpace() { w.createSpace(pick(w, w.spaces)) }

func (w *world) changeSpace() {
	s := pick(w, w.spaces)
	setting, value := pick(w, []string{"retired", "grow", "require_receipt", "floor"}), any(w.oneIn(2))
	switch setting {
	case "retired":
		value = w.oneIn(3)
	case "floor":
		value = s.size - w.random.IntN(400)
	}

	w.note("%s of %s is to be %v", setting, s.name, value)
	a := w.send("change a key space", admin, request("PATCH /v1/keyspaces/"+s.name, wire.Object(setting, value), ""))
	if isOK(a) && setting == "require_receipt" {
		s.requireReceipt = value.(bool)
		s.hasDefault = false
	}
}

// spaceOf returns the key space whose prefix a key or an alias has, in any case.
func (w *world) spaceOf(key string) *space {
	return w.spaces[slices.IndexFunc(w.spaces, func(s *space) bool { return strings.EqualFold(key[:1], s.prefix[:1]) })]
}

// canonical returns the spelling under which the books have a key.
func (w *world) canonical(key string) string {
	if w.spaceOf(key).ignoresCase {
		return strings.ToUpper(key)
	}
	return key
}

// respell returns a key in any spelling that its key space accepts.
func (w *world) respell(key string) string {
	if w.spaceOf(key).ignoresCase && w.oneIn(2) {
		return strings.ToLower(key)
	}
	return key
}
