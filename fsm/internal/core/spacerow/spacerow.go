package spacerow

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Default is the key space of requests that do not name one.
const Default = "default"

// Space returns the format of the row's keys.
func Space(row *pb.Keyspace) keyspace.Space {
	return keyspace.Space{
		Alphabet:        row.Alphabet,
		Length:          int(row.Length),
		Prefix:          row.Prefix,
		Check:           row.Check,
		CaseInsensitive: row.CaseInsensitive,
		NoLeadingZero:   row.NoLeadingZero,
	}
}

// Validate returns the faults of the row's format. version is the cluster's command set.
func Validate(row *pb.Keyspace, version uint32) error {
	if version < cmdset.LongForms {
		return Space(row).ValidateShort()
	}
	return Space(row).Validate()
}

// Permutation returns the permutation of the row's keys.
func Permutation(row *pb.Keyspace) (*keyspace.Permutation, error) {
	perm, err := keyspace.NewPermutation(Space(row), row.PermutationKey)
	if err != nil {
		return nil, fmt.Errorf("key space %q: %w", row.Name, err)
	}
	return perm, nil
}

// WithoutSecret returns a copy of the row without its permutation key.
func WithoutSecret(row *pb.Keyspace) *pb.Keyspace {
	public := proto.CloneOf(row)
	public.PermutationKey = nil
	return public
}

// ClaimStart returns the link key at which the search for aliases to claim starts.
func ClaimStart(row *pb.Keyspace) string {
	// In a case-insensitive key space, aliases may have the prefix in another case.
	if row.Prefix != "" && !row.CaseInsensitive {
		return row.Prefix
	}
	return "-" // the lowest character that a key can have
}

// ClaimedAhead returns how many keys are already used although kgs has not generated them yet. This happens
// because a user can choose any key for a link. For example, kgs has generated the keys numbered 0 to 999
// (row.HighWaterMark is 1,000), and a user chooses the key numbered 5,000. ClaimedAhead then returns 1.
//
// kgs skips these keys when it issues keys, so with 30 of them, issuing 1,000 keys can use up 1,030 numbers.
// Callers need the count for such estimates. A key stays in the count even if a restore later removes its link,
// because the restore keeps the key marked as used.
func ClaimedAhead(row *pb.Keyspace) uint64 {
	// Each position below the high-water mark is unused or used, so any more must lie above it.
	inTables := row.GetUnused() + row.GetUsed()
	return inTables - min(inTables, row.GetHighWaterMark())
}

// Offset returns how many keys of a key space are shorter than the keys of the given row. A key space has one
// row for each key length, and isLast reports whether the given row is the one with the longest keys. rows
// must list the rows of all key spaces, ordered by id.
//
// Each row numbers its keys from 0, but admins use one numbering across all lengths. The offset converts
// between the two. For example, if there are 1,000,000 keys of the shortest length, the admin's number
// 1,200,000 is number 200,000 in the second row.
func Offset(row *pb.Keyspace, rows []*pb.Keyspace) (inShorterTiers uint64, isLast bool) {
	for _, other := range rows {
		if other.Name != row.Name {
			continue
		}

		if other.Id > row.Id {
			return inShorterTiers, false
		}
		if other.Id < row.Id {
			inShorterTiers += Space(other).Size()
		}
	}
	return inShorterTiers, true
}

// Grows reports whether a key space may grow, given the row of its last tier.
func Grows(row *pb.Keyspace) bool {
	if row.Grow != nil {
		return *row.Grow
	}
	return row.Name == Default
}

// RefuseGrowth returns a refusal if a key space cannot grow, and otherwise nil. last is the row
// of its last tier, and all holds the rows of all key spaces.
func RefuseGrowth(last *pb.Keyspace, all []*pb.Keyspace) *pb.Result {
	if !Grows(last) {
		return refusal.New(pb.Code_KEYSPACE_EXHAUSTED, "%q does not grow", last.Name)
	}

	next, err := Space(last).Grown()
	if err != nil {
		return refusal.New(pb.Code_INVALID_KEYSPACE, "%q cannot grow: %v", last.Name, err)
	}

	// A key is unique in the whole cluster, unless its key space is standalone.
	for _, other := range all {
		if !last.Standalone && !other.Standalone && Space(other).Meets(next) {
			return refusal.New(pb.Code_KEYSPACES_MEET,
				"%q cannot grow to length %d: a key of it could be one of %q", last.Name, next.Length, other.Name)
		}
	}
	return nil
}

// Overlap reports whether two key spaces cannot both exist, because a key could belong to both.
func Overlap(a, b *pb.Keyspace) bool {
	return !a.Standalone && !b.Standalone && Space(a).Meets(Space(b))
}

// HasLinks reports whether the keys of a key space can become links. Aliases ignore all other
// key spaces.
func HasLinks(row *pb.Keyspace) bool { return !row.Redeemable && !row.Standalone }

// FuturePermutations returns one permutation for each longer key length that a key space can still grow to,
// shortest first. A permutation converts between a key and its number. kgs needs that number when an admin
// bans a key that is longer than the current keys.
//
// Pass the key space's row with the longest keys. The result is nil if the key space is not set to grow.
func FuturePermutations(last *pb.Keyspace) (perms []*keyspace.Permutation) {
	form, secret := Space(last), last.PermutationKey

	// The condition never changes: if the key space grows, only the break ends the loop.
	for Grows(last) {
		form.Length++
		secret = NextPermutationKey(secret)
		perm, err := keyspace.NewPermutation(form, secret)
		if err != nil || form.IsLong() {
			// The key space cannot grow to this key length.
			break
		}
		perms = append(perms, perm)
	}
	return perms
}

// NextPermutationKey returns the secret that shuffles the keys of the next longer length, given the secret
// for the current length.
//
// The secret is derived, because a random one could cause duplicate keys. Suppose that a key space grows to
// longer keys and issues a few, and that those log entries are then lost. When the key space grows again, it
// skips the first of the longer keys, so as not to repeat the issued ones. That works only if the keys are
// shuffled into the same order as before.
func NextPermutationKey(key []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("one character more"))
	return mac.Sum(nil)[:keyspace.CipherKeySize]
}

// MaySeal reports whether a key space is known to have issued no key. A sealed lease keeps it
// so, because the leader hands out none of its keys until it has unsealed the key space.
func MaySeal(row *pb.Keyspace) bool {
	isUntouched := row.Seal == pb.Keyspace_NO_SEAL && row.Used == 0
	return isUntouched || row.Seal == pb.Keyspace_SEALED
}

// EndSeal breaks the seal of a tier, if it has one: from now on, keys may have been issued.
func EndSeal(row *pb.Keyspace) {
	if row.Seal == pb.Keyspace_SEALED {
		row.Seal = pb.Keyspace_UNSEALED
	}
}

// Tier describes the keys of a key space that have the same length. It has no counters, and is immutable.
type Tier struct {
	ID         uint32
	ReportedID []byte // the tier's key in foreign_keys
	Perm       *keyspace.Permutation
	Blocklist  *keyspace.Blocklist
	Redeemable bool
	Standalone bool

	// Only the values of the last tier apply.
	Restricted bool
	Retired    bool

	Suspended bool // only the value of the first tier applies
}

// Redeemable returns the ids of the first tiers of the redeemable key spaces. Package codes
// identifies a key space by that id. rows must be ordered by id.
func Redeemable(rows []*pb.Keyspace) (ids []uint32) {
	seen := map[string]bool{}
	for _, row := range rows {
		if row.Redeemable && !seen[row.Name] {
			ids = append(ids, row.Id)
			seen[row.Name] = true
		}
	}
	return ids
}
