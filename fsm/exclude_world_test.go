package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The standalone key spaces of the tests have the form of digits, and of its next length.
var (
	pins = &pb.Keyspace{
		Name:           "pins",
		Alphabet:       "0123456789",
		Length:         6,
		Standalone:     true,
		Grow:           new(true),
		Blocklist:      []string{"000", "111", "123"},
		PermutationKey: bytes.Repeat([]byte{12}, 32),
	}
	serials = &pb.Keyspace{
		Name:           "serials",
		Alphabet:       "0123456789",
		Length:         7,
		Standalone:     true,
		PermutationKey: bytes.Repeat([]byte{13}, 32),
	}
)

// exclusionCommand returns an exclusion, or a command for a standalone key space.
func (w *world) exclusionCommand() *pb.Command {
	row := pick(w, []*pb.Keyspace{pins, serials}, "standalone key space")
	s := w.model.Space(row.Name)
	switch kind := w.draw(10, "kind of exclusion"); {
	case kind < 6:
		return w.exclusion()
	case s == nil:
		return createKeyspace(row)
	case kind == 6:
		return generate(row.Name, 60)
	case kind == 7:
		key := string(s.Perm.AppendKey(nil, w.pos(s)))
		return pick(w, []*pb.Command{alias(key), taken(row.Name, key)}, "link of a standalone key")
	}
	return cmd(&pb.Lease{Keyspace: row.Name, Count: uint64(w.draw(30, "lease")), Direct: w.chance(2, "direct")})
}

// exclusion returns an exclusion of keys that were leased, that will be soon, and that are none.
func (w *world) exclusion() *pb.Command {
	s := pick(w, w.model.Spaces, "excluding key space")
	op := &pb.ExcludeKeys{Keyspace: s.Row.Name, Term: w.term}
	if w.chance(20, "of another term") {
		op.Term--
	}
	if w.chance(20, "of another key space") {
		op.Keyspace = w.space()
	}

	if w.model.State.Version >= 14 {
		op.RevokeIssued = w.chance(2, "revoke issued")
		op.DryRun = w.chance(6, "dry run")
	}

	last := s.Perm.Size() - 1
	for range w.draw(25, "excluded keys") {
		key := w.written(s.Row, min(s.Row.LeasedTo-min(s.Row.LeasedTo, 20)+uint64(w.draw(60, "near the leases")), last))
		switch w.draw(12, "kind of excluded key") {
		case 0:
			key = w.key()
		case 1:
			key += "0"
		}
		op.Keys = append(op.Keys, key)
	}
	return cmd(op)
}

// excludedKeys judges an exclusion: it names every key that somebody has.
func (p *promises) excludedKeys(op *pb.ExcludeKeys, report *pb.Excluded) string {
	if sum := report.Added + report.Known + report.Invalid; sum != uint64(len(op.Keys)) {
		return fmt.Sprintf("%d keys are reported", sum)
	}

	space := spaceName(op.Keyspace)
	seen := map[string]bool{}
	for i, text := range op.Keys {
		state, err := p.d.m.Key(space, text)
		if err != nil || seen[state.Key] {
			continue
		}
		seen[state.Key] = true

		at := nameOfKey{space, state.Key}
		if h := p.keys[at]; h != nil &&
			!h.gone &&
			!op.InUse && // all of these keys are expected to have a holder
			!slices.Contains(report.MaybeIssued, uint32(i)) &&
			!p.hasBlockedWord(at) {
			return fmt.Sprintf("somebody has %s: %+v", text, *h)
		}
		if _, linked := p.linked[state.Key]; !op.DryRun && (!linked || !p.d.m.HasLinks(space)) {
			p.excluded[at] = true
		}
	}
	return ""
}

// hasBlockedWord reports whether leaders leave a key out, even if a lease of an earlier version has granted it.
func (p *promises) hasBlockedWord(at nameOfKey) bool {
	perm, _, _ := p.d.m.Space(at.space)
	return p.d.m.Blocklist(perm).Blocks([]byte(at.key))
}

// isClaimed reports whether an alias has made its position in a length used.
func (p *promises) isClaimed(s length, key string) bool {
	state, err := p.d.m.Key(s.row.Name, key)
	return err == nil && p.d.m.HasLinks(s.row.Name) && !state.Excluded
}

// Logs in which many commands exclude keys, with growth, restores and a recovery.
func TestExclusionsAgainstModel(t *testing.T) {
	t.Parallel()
	var added, issued, passed, leftAlone, revoked uint64
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 13))
		w := newWorld(func(n int, label string) int {
			if label == "of exclusions" && random.IntN(4) == 0 {
				return n - 1
			}
			return random.IntN(n)
		})
		w.linking = true
		w.issuing = seed%2 == 0
		w.recovery = 70
		if seed < 2 { // restores are slow in the model
			w.backups = &backups{}
		}

		for _, results := range play(t, w, times(100)).results {
			for _, r := range results {
				added += r.Excluded.GetAdded()
				issued += uint64(len(r.Excluded.GetMaybeIssued()))
				leftAlone += uint64(len(r.Excluded.GetLeftAlone()))
				revoked += uint64(len(r.Excluded.GetRevoked()))
			}
		}
		for _, s := range w.model.Spaces {
			passed += s.Row.Tally.GetExcluded()
		}
	}
	if added == 0 || issued == 0 || passed == 0 {
		t.Errorf("%d keys were excluded, %d reported as issued and %d passed over, want some of each", added, issued, passed)
	}
	if leftAlone == 0 || revoked == 0 {
		t.Errorf("%d codes were left alone and %d revoked, want some of each", leftAlone, revoked)
	}
}
