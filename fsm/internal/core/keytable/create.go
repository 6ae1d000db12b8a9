package keytable

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

const (
	// MaxSpaces limits the number of key spaces: every node keeps their permutations in memory.
	MaxSpaces = 1000
	// MaxName is the maximum length of a key space's name, in characters of A-Z a-z 0-9 _ -.
	MaxName = schema.MaxKeyspaceName
)

// Create adds a key space, or returns the existing one if it is the same.
func (t *Tables) Create(op *pb.CreateKeyspace) *pb.Result {
	row, refused := t.newKeyspace(op.GetKeyspace())
	if refused != nil {
		return refused
	}

	if lengths := t.lengths[row.Name]; lengths != nil {
		if refused := t.refuseDifferent(lengths, row); refused != nil {
			return refused
		}
		last := lengths[len(lengths)-1].row
		if t.tx.Uses(cmdset.RaisedFloors) && op.Floor > 0 {
			if refused := t.raiseFloor(lengths, op.Floor, spacerow.Grows(last)); refused != nil {
				return refused
			}
		} else if before, _ := spacerow.Offset(last, rowsOf(t.spaces)); op.Floor > before+last.HighWaterMark+last.NextBurned {
			return refusal.New(pb.Code_KEYSPACE_EXISTS, "%q, and it may issue keys below %d", row.Name, op.Floor)
		}
		return &pb.Result{Keyspace: spacerow.WithoutSecret(last)}
	}

	if len(t.spaces) >= MaxSpaces {
		return refusal.New(pb.Code_TOO_MANY_KEYSPACES, "there are %d", MaxSpaces)
	}
	if refused := t.refuseOverlap(row); refused != nil {
		return refused
	}

	if t.tx.Uses(cmdset.Recoveries) {
		if refused := t.continueLost(row, op.Floor); refused != nil {
			return refused
		}
	}

	s, err := newSpace(row)
	if err != nil {
		return refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}

	t.addSpace(s)
	t.beginNewTallies()
	t.blockBelow(s)
	t.claimExisting(s)
	return &pb.Result{Keyspace: spacerow.WithoutSecret(row), Count: 1}
}

// continueLost protects against an identical key space that was created in lost log entries. It
// gives the new one the same permutation, and burns the positions that the lost one may have
// issued.
func (t *Tables) continueLost(row *pb.Keyspace, floor uint64) *pb.Result {
	if len(t.spaces) > 0 {
		row.PermutationKey = permutationKey(t.spaces[0].row.PermutationKey, row)
	}

	floor, refused := t.effectiveFloor(row, row, floor, spacerow.Grows(row))
	if refused != nil {
		return refused
	}

	// A key space that was created after one recovery may have been lost in the next, so each
	// adds a margin.
	losses, size := lostlog.Losses(t.tx.State.Recoveries), spacerow.Space(row).Size()
	recoveries := losses.Count
	if !t.tx.Uses(cmdset.MarginPerRecovery) {
		recoveries = min(recoveries, 1)
	}

	skipped := recoveries * burn.AdoptedMargin(true).WithJumps(losses.Jumps).Widened(losses.AutoFloor).Of(size)
	switch {
	case skipped >= size && t.tx.Uses(cmdset.Jumps):
		return refusal.New(pb.Code_INVALID_KEYSPACE, "after %d recoveries, a new key space of %d keys would have none left: choose longer ones", recoveries, size)
	case skipped >= size:
		return refusal.New(pb.Code_INVALID_KEYSPACE, "after %d recoveries, a new key space needs more than %d keys: choose longer ones", recoveries, recoveries*burn.AdoptedKeys)
	}

	if t.tx.Uses(cmdset.RaisedFloors) {
		row.Floor = min(floor, size)
	}

	burn.BeginAt(row, max(floor, skipped))
	return nil
}

// permutationKey derives the permutation key of a key space from that of the cluster's first one,
// which every backup contains and every recovery keeps. Growing a shorter key space to this length
// gives the same permutation key.
func permutationKey(secret []byte, row *pb.Keyspace) []byte {
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "%s %s %t %t", row.Alphabet, row.Prefix, row.Check, row.CaseInsensitive)
	if row.Standalone { // another key space may have the same form, and must not issue the same sequence
		fmt.Fprintf(mac, " %s", row.Name)
	}

	key := mac.Sum(nil)
	for range row.Length {
		key = spacerow.NextPermutationKey(key)
	}
	return key
}

// newKeyspace validates a requested key space and returns its row. It does not compare it with
// the existing ones.
func (t *Tables) newKeyspace(given *pb.Keyspace) (*pb.Keyspace, *pb.Result) {
	if t.tx.State.ClusterId == "" {
		return nil, refusal.New(pb.Code_INVALID, "a key space before there is a cluster")
	}

	name := given.GetName()
	if name == "" || len(name) > MaxName || strings.Trim(name, keyspace.Base62+"_-") != "" {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "name %.80q: want 1 to %d characters of A-Z a-z 0-9 _ -", name, MaxName)
	}

	row := &pb.Keyspace{
		Name:            name,
		Alphabet:        given.Alphabet,
		Length:          given.Length,
		Prefix:          given.Prefix,
		Check:           given.Check,
		PermutationKey:  given.PermutationKey,
		Id:              t.tx.State.NextKeyspace,
		CreatedAt:       t.tx.State.Clock,
		Grow:            given.Grow,
		CaseInsensitive: given.CaseInsensitive,
		RequireReceipt:  given.RequireReceipt,
		Redeemable:      given.Redeemable,
		Restricted:      given.Restricted,
		Standalone:      given.Standalone,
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

// Init adds the key spaces of a new cluster, or refuses all of them.
func (t *Tables) Init(rows []*pb.Keyspace) *pb.Result {
	spaces := make([]*space, len(rows))
	for i, given := range rows {
		row := &pb.Keyspace{
			Name:           given.Name,
			Alphabet:       given.Alphabet,
			Length:         given.Length,
			Prefix:         given.Prefix,
			Check:          given.Check,
			PermutationKey: given.PermutationKey,
			Id:             t.tx.State.NextKeyspace + uint32(i),
			CreatedAt:      t.tx.State.Clock,
		}

		s, err := newSpace(row)
		if err != nil {
			return refusal.New(pb.Code_INVALID, "%v", err)
		}
		if slices.ContainsFunc(spaces[:i], func(other *space) bool { return other.row.Name == row.Name }) {
			return refusal.New(pb.Code_INVALID, "two key spaces are called %q", row.Name)
		}

		s.dirty = true
		spaces[i] = s
	}

	t.tx.State.NextKeyspace += uint32(len(spaces))
	t.setSpaces(spaces)
	t.beginNewTallies()
	return nil
}
