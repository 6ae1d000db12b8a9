package keytable

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A tier is the keys of one length in a key space. To burn a key is to mark it as used for good. A floor is a
// position below which no more keys may be issued.

const (
	// MaxSpaces limits the number of key spaces: every node keeps their permutations in memory.
	MaxSpaces = 1000
	// MaxName is the maximum length of a key space's name, in characters of A-Z a-z 0-9 _ -.
	MaxName = schema.MaxKeyspaceName
)

// Create adds a key space, or returns the existing one if it is the same. The result's Count is 1
// if the key space is new.
func (t *Tables) Create(op *pb.CreateKeyspace) *pb.Result {
	row, refused := t.newKeyspaceRow(op.GetKeyspace())
	if refused != nil {
		return refused
	}

	if tiers := t.byName[row.Name]; tiers != nil {
		return t.createAgain(tiers, row, op.Floor)
	}

	if refused := t.admit(row, op.Floor); refused != nil {
		return refused
	}

	tier, err := t.newTier(row)
	if err != nil {
		return refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}

	t.addTier(tier)
	t.beginNewTallies()
	// guardAgainstLostTwin may have raised the high-water mark. Burn the positions below it.
	tier.burnStart()
	t.prepareTier(tier)
	return &pb.Result{Keyspace: spacerow.WithoutSecret(row), Count: 1}
}

// admit refuses a new key space unless it can exist beside the others. It sets the position at
// which the row starts and whether it starts suspended, and changes nothing else.
func (t *Tables) admit(row *pb.Keyspace, floor uint64) *pb.Result {
	if len(t.all) >= MaxSpaces {
		return refusal.New(pb.Code_TOO_MANY_KEYSPACES, "there are %d", MaxSpaces)
	}
	if refused := t.refuseOverlap(row); refused != nil {
		return refused
	}

	if t.tx.State.KeyspacesInDoubt && disaster.IsSmall(row) {
		row.Suspension = disaster.ID(t.tx)
	}

	// Lost log entries may have created the same key space, and issued some of its keys. Command
	// sets before Recoveries do not guard against that.
	if !t.tx.Uses(cmdset.Recoveries) {
		return nil
	}
	return t.guardAgainstLostTwin(row, floor)
}

// createAgain answers a request to create a key space that exists. It succeeds if the key space
// is the wanted one and will issue no key below floor, and raises its floor if necessary.
func (t *Tables) createAgain(tiers []*tier, wanted *pb.Keyspace, floor uint64) *pb.Result {
	if refused := t.refuseDifferent(tiers, wanted); refused != nil {
		return refused
	}

	last := lastOf(tiers).row
	if floor > 0 && t.tx.Uses(cmdset.RaisedFloors) {
		if refused := t.raiseFloor(tiers, floor, spacerow.Grows(last)); refused != nil {
			return refused
		}
		return &pb.Result{Keyspace: spacerow.WithoutSecret(last)}
	}

	// Command sets before RaisedFloors cannot raise a floor, so the key space must be past it
	// already. NextBurned counts the positions that the next tier will burn at its start.
	inShorterTiers, _ := spacerow.Offset(last, rowsOf(t.all))
	if floor > inShorterTiers+last.HighWaterMark+last.NextBurned {
		return refusal.New(pb.Code_KEYSPACE_EXISTS,
			"%q, and it may issue keys below %d", wanted.Name, floor)
	}
	return &pb.Result{Keyspace: spacerow.WithoutSecret(last)}
}

// guardAgainstLostTwin keeps a new key space from issuing keys a second time. Log entries that were lost may
// have created an identical key space (the twin) and issued its first keys.
//
// So guardAgainstLostTwin changes the new key space's row in two ways. It puts the keys in the same order
// that the twin would have had. And it skips as many of the first keys as the twin may have issued. The
// parameter floor is the admin's own minimum for the number of keys to skip.
func (t *Tables) guardAgainstLostTwin(row *pb.Keyspace, floor uint64) *pb.Result {
	if len(t.all) > 0 {
		row.PermutationKey = derivePermutationKey(t.all[0].row.PermutationKey, row)
	}

	floor, refused := t.effectiveFloor(row, row, floor, spacerow.Grows(row))
	if refused != nil {
		return refused
	}
	size := spacerow.Space(row).Size()
	margin, refused := t.marginForLostTwin(row)
	if refused != nil {
		return refused
	}

	if t.tx.Uses(cmdset.RaisedFloors) {
		// The row records the floor, so that no position below it becomes unused again.
		row.Floor = min(floor, size)
	}
	burn.BeginAt(row, max(floor, margin))
	return nil
}

// marginForLostTwin returns how many of its first keys a new key space must never issue. If the log has ever
// lost entries, those entries may have created an identical key space (the twin) and issued these keys
// already.
//
// The result is 0 if the log never lost entries, and a refusal if the key space would have no keys left.
func (t *Tables) marginForLostTwin(row *pb.Keyspace) (uint64, *pb.Result) {
	// A key space that was created after one recovery may have been lost in the next, so each
	// recovery adds a margin. Command sets before MarginPerRecovery add at most one.
	losses := lostlog.Losses(t.tx.State.Recoveries)
	recoveries := losses.Count
	if !t.tx.Uses(cmdset.MarginPerRecovery) {
		recoveries = min(recoveries, 1)
	}

	// The margin is wider if lost leaders may have jumped, or if the admin chose `--floor auto`.
	perRecovery := burn.GrowingMargin().WithJumps(losses.Jumps).Widened(losses.AutoFloor)
	margin := recoveries * perRecovery.For(row, cmdset.Of(t.tx.State))
	size := spacerow.Space(row).Size()
	if row.Suspension != 0 {
		margin = min(margin, size-disaster.KeysToKeep(row))
	}
	if margin < size {
		return margin, nil
	}

	// The text of a refusal is replicated, so command sets before Jumps keep the second text.
	if t.tx.Uses(cmdset.Jumps) {
		return 0, refusal.New(pb.Code_INVALID_KEYSPACE,
			"after %d recoveries, a new key space of %d keys would have none left: choose longer ones",
			recoveries, size)
	}
	return 0, refusal.New(pb.Code_INVALID_KEYSPACE,
		"after %d recoveries, a new key space needs more than %d keys: choose longer ones",
		recoveries, recoveries*burn.AdoptedKeys)
}

// derivePermutationKey computes the secret that determines the order of a new key space's keys. The result is
// deliberately not random. Suppose that a key space issues 1,000 keys, is lost in a disaster, and is created
// again. Because the order is the same, the new key space can avoid those keys by skipping its first 1,000.
//
// The result depends on the key format in row, and on the parameter secret, which is the PermutationKey of the
// cluster's first key space. That secret survives a disaster: every backup and every recovery keeps it.
func derivePermutationKey(secret []byte, row *pb.Keyspace) []byte {
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "%s %s %t %t", row.Alphabet, row.Prefix, row.Check, row.CaseInsensitive)

	// Another key space may have the same form, and must not issue the same sequence.
	if row.Standalone {
		fmt.Fprintf(mac, " %s", row.Name)
	}

	// Growth derives each tier's permutation key from the previous one in the same way. So a tier gets the
	// same permutation key whether Create makes it directly, or a shorter key space grows to it.
	key := mac.Sum(nil)
	for range row.Length {
		key = spacerow.NextPermutationKey(key)
	}
	return key
}

// newKeyspaceRow validates a requested key space and returns its row. It does not compare it with
// the existing ones.
func (t *Tables) newKeyspaceRow(given *pb.Keyspace) (*pb.Keyspace, *pb.Result) {
	if t.tx.State.ClusterId == "" {
		return nil, refusal.New(pb.Code_INVALID, "a key space before there is a cluster")
	}

	name := given.GetName()
	if name == "" || len(name) > MaxName || strings.Trim(name, keyspace.Base62+"_-") != "" {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE,
			"name %.80q: want 1 to %d characters of A-Z a-z 0-9 _ -", name, MaxName)
	}

	row := &pb.Keyspace{
		Id:             t.tx.State.NextKeyspace,
		CreatedAt:      t.tx.State.Clock,
		Length:         given.Length,
		PermutationKey: given.PermutationKey,
	}
	spacerow.Inherit(row, given)
	// Only Update retires a key space, because some must not be retired.
	row.Retired = false

	if err := spacerow.Validate(row, cmdset.Of(t.tx.State)); err != nil {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}

	words, err := keyspace.CleanBlocklist(spacerow.Space(row), given.Blocklist)
	if err != nil {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}

	row.Blocklist = words
	row.ClaimFrom = spacerow.ClaimStart(row)
	return row, nil
}

// Init adds the key spaces of a new cluster. If any row is invalid, it adds none and returns a refusal. Init
// copies only the basic fields of each row, because a new cluster starts with just the default key space,
// which needs no other settings.
func (t *Tables) Init(rows []*pb.Keyspace) *pb.Result {
	all := make([]*tier, len(rows))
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

		// A cluster starts with the first command set, which has no long forms.
		if err := spacerow.Space(row).ValidateShort(); err != nil {
			return refusal.New(pb.Code_INVALID, "key space %q: %v", row.Name, err)
		}
		first, err := t.newTier(row)
		if err != nil {
			return refusal.New(pb.Code_INVALID, "%v", err)
		}
		hasSameName := func(other *tier) bool { return other.row.Name == row.Name }
		if slices.ContainsFunc(all[:i], hasSameName) {
			return refusal.New(pb.Code_INVALID, "two key spaces are called %q", row.Name)
		}

		first.dirty = true
		all[i] = first
	}

	t.tx.State.NextKeyspace += uint32(len(all))
	t.setTiers(all)
	t.beginNewTallies()
	return nil
}

// ProtectIfNew turns on WritersNeedReceipt for the default key space of a new cluster. With that setting, a
// caller with the role write needs a key's receipt to create a link under the key.
//
// Other key spaces get the setting when they are created. But the default key space is created while the cluster
// still uses version 1 of the log commands, which lacks the setting. So ProtectIfNew runs later, when the cluster
// moves from version 1 straight to a version that has the setting (cmdset.WritersReceipts or later).
//
// An old cluster can make the same move when it is upgraded, and must keep its settings. So ProtectIfNew does
// nothing if the cluster has ever reserved keys.
func (t *Tables) ProtectIfNew() {
	if tiers := t.byName[spacerow.Default]; tiers != nil && t.tx.State.NextLease <= 1 {
		lastOf(tiers).row.WritersNeedReceipt = true
		lastOf(tiers).dirty = true
	}
}
