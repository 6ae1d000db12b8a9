package fsm

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/internal/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// MaxKeyspaces limits the number of key spaces: every node keeps their permutations in memory.
	MaxKeyspaces = 1000
	// MaxKeyspaceName is the maximum length of a key space's name, in characters of A-Z a-z 0-9 _ -.
	MaxKeyspaceName = 64
	// claimStep is the number of links that one command searches for aliases to claim.
	claimStep = 10_000
	// maxClaimed is the number of aliases that one command claims; claiming takes longer than searching.
	maxClaimed = 1000
)

// createKeyspace adds a key space. It refuses one that could share a key with another key space: all links
// are in one table, so the key could be issued to two callers.
func (m *Machine) createKeyspace(op *pb.CreateKeyspace) *pb.Result {
	row, refused := m.newKeyspace(op.GetKeyspace())
	if refused != nil {
		return refused
	}
	if lengths := m.lengths[row.Name]; lengths != nil {
		old, last := lengths[0].row, lengths[len(lengths)-1].row
		if !slices.Equal(old.Blocklist, row.Blocklist) || spacerow.Space(old) != spacerow.Space(row) || row.Grow != nil && *row.Grow != spacerow.Grows(last) ||
			row.RequireReceipt && !last.RequireReceipt {
			return refusal.New(pb.Code_KEYSPACE_EXISTS, "%q, and it is another one", row.Name)
		}
		if m.tx.Uses(cmdset.RaisedFloors) && op.Floor > 0 {
			if refused := m.raiseFloor(lengths, op.Floor, spacerow.Grows(last)); refused != nil {
				return refused
			}
		} else if before, _ := spacerow.Place(last, rowsOf(m.spaces)); op.Floor > before+last.HighWaterMark+last.NextBurned {
			return refusal.New(pb.Code_KEYSPACE_EXISTS, "%q, and it may issue keys below %d", row.Name, op.Floor)
		}
		return &pb.Result{Keyspace: spacerow.WithoutSecret(last)}
	}
	if len(m.spaces) >= MaxKeyspaces {
		return refusal.New(pb.Code_TOO_MANY_KEYSPACES, "there are %d", MaxKeyspaces)
	}
	for _, s := range m.spaces {
		if spacerow.Space(s.row).Meets(spacerow.Space(row)) {
			return refusal.New(pb.Code_KEYSPACES_MEET, "a key of %q could be one of %q: choose another length or prefix", row.Name, s.row.Name)
		}
	}
	if m.tx.Uses(cmdset.Recoveries) {
		if refused := m.continueLost(row, op.Floor); refused != nil {
			return refused
		}
	}
	s, err := newSpace(row)
	if err != nil {
		return refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}
	m.addSpace(s)
	m.blockBelow(s)
	m.claimAliases(s)
	return &pb.Result{Keyspace: spacerow.WithoutSecret(row), Count: 1}
}

// continueLost prepares a new key space for the case that one with the same keys existed in a lost part of
// the log: the new one has the same keys at the same positions, and does not issue the first ones.
func (m *Machine) continueLost(row *pb.Keyspace, floor uint64) *pb.Result {
	if len(m.spaces) > 0 {
		row.PermutationKey = permutationKey(m.spaces[0].row.PermutationKey, spacerow.Space(row))
	}
	floor, refused := m.effectiveFloor(row, row, floor, spacerow.Grows(row))
	if refused != nil {
		return refused
	}
	// A key space that was created after one recovery may have been lost in the next, so each adds a margin.
	losses, size := lostlog.Losses(m.tx.State.Recoveries), spacerow.Space(row).Size()
	recoveries := losses.Count
	if !m.tx.Uses(cmdset.MarginPerRecovery) {
		recoveries = min(recoveries, 1)
	}
	skipped := recoveries * burn.AdoptedMargin(true).WithJumps(losses.Jumps).Widened(losses.AutoFloor).Of(size)
	switch {
	case skipped >= size && m.tx.Uses(cmdset.Jumps):
		return refusal.New(pb.Code_INVALID_KEYSPACE, "after %d recoveries, a new key space of %d keys would have none left: choose longer ones", recoveries, size)
	case skipped >= size:
		return refusal.New(pb.Code_INVALID_KEYSPACE, "after %d recoveries, a new key space needs more than %d keys: choose longer ones", recoveries, recoveries*burn.AdoptedKeys)
	}
	if m.tx.Uses(cmdset.RaisedFloors) {
		row.Floor = min(floor, size)
	}
	burn.BeginAt(row, max(floor, skipped))
	return nil
}

// permutationKey derives the permutation key of a key space from that of the cluster's first one,
// which every backup contains and every recovery keeps. Growing a shorter key space to this length
// gives the same permutation key.
func permutationKey(secret []byte, s keyspace.Space) []byte {
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "%s %s %t %t", s.Alphabet, s.Prefix, s.Check, s.CaseInsensitive)
	key := mac.Sum(nil)
	for range s.Length {
		key = spacerow.NextPermutationKey(key)
	}
	return key
}

// newKeyspace returns the row for a requested key space, after checking the request on its own.
func (m *Machine) newKeyspace(given *pb.Keyspace) (*pb.Keyspace, *pb.Result) {
	if m.tx.State.ClusterId == "" {
		return nil, refusal.New(pb.Code_INVALID, "a key space before there is a cluster")
	}
	name := given.GetName()
	if name == "" || len(name) > MaxKeyspaceName || strings.Trim(name, keyspace.Base62+"_-") != "" {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "name %.80q: want 1 to %d characters of A-Z a-z 0-9 _ -", name, MaxKeyspaceName)
	}
	row := &pb.Keyspace{
		Name: name, Alphabet: given.Alphabet, Length: given.Length, Prefix: given.Prefix, Check: given.Check,
		PermutationKey: given.PermutationKey, Id: m.tx.State.NextKeyspace, CreatedAt: m.tx.State.Clock, Grow: given.Grow,
		CaseInsensitive: given.CaseInsensitive, RequireReceipt: given.RequireReceipt,
	}
	if err := spacerow.Space(row).Validate(); err != nil {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}
	words, err := keyspace.CleanBlocklist(spacerow.Space(row), given.Blocklist)
	if err != nil {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}
	row.Blocklist, row.ClaimFrom = words, spacerow.ClaimStart(row)
	return row, nil
}

// claimMore calls claimAliases for a command that creates an alias, at most once per entry. It reports
// whether all links have been searched.
func (m *Machine) claimMore(s *space) (done bool) {
	if !m.entry.claimed {
		m.claimAliases(s)
		m.entry.claimed = true
	}
	return s.row.ClaimFrom == ""
}

// claimAliases claims the existing links whose keys belong to a new key space. They are aliases, because no
// other key space has such keys. After a restore the search also meets links with generated keys of this key
// space, which are already in used_keys. It continues where the last call stopped.
func (m *Machine) claimAliases(s *space) {
	var end []byte
	if prefix := []byte(s.row.Prefix); len(prefix) > 0 && !s.row.CaseInsensitive {
		prefix[len(prefix)-1]++ // the next character
		end = prefix
	}
	var found []uint64
	seen, next := 0, ""
	visit := func(id, _ []byte) bool {
		if seen == claimStep || len(found) == maxClaimed && m.tx.Uses(cmdset.EntryBudgets) {
			next = string(id)
			return false
		}
		seen++
		_, key := SplitID(string(id))
		if pos, ok := s.perm.Position(key); ok {
			found = append(found, pos)
		}
		return true
	}
	if end == nil || s.row.ClaimFrom < string(end) {
		m.tx.Batch.Scan(store.Links, []byte(s.row.ClaimFrom), end, visit)
	}
	if end != nil && next == "" && m.tx.Uses(cmdset.Domains) { // IDs in other domains do not start with the prefix
		m.tx.Batch.Scan(store.Links, []byte(max(s.row.ClaimFrom, schema.DomainMark)), []byte(schema.BoundMark), visit)
	}
	for _, pos := range found {
		if _, _, taken := m.used(s).Find(pos); !taken {
			m.claim(s, pos)
		}
	}
	s.row.ClaimFrom = next
	s.dirty = true
}
