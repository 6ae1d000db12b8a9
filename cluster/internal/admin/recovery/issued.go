package recovery

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A key is in used_keys before anybody receives it, and each row there names the log entry that
// wrote it. So the state tells which keys a loser may have issued since the fork, even if its log
// has been compacted.

// readFloors returns floors above all keys that the node may have issued without the knowledge of
// the winner that why names. If why names none, all keys count.
func readFloors(ctx context.Context, m Member, id *identity.File, why *identity.Refusal) ([]*clusterpb.LoserFloor, error) {
	d, closeDir := m.dir(ctx, id)
	defer closeDir()

	for _, step := range []func() error{d.GuardDisk, d.Open, d.Replay} {
		// A node has issued no keys after the entry at which it diverges, because it stops there.
		if err := step(); err != nil && !errors.Is(err, fsm.ErrDiverged) {
			return nil, err
		}
	}

	// Replay stops at the last entry that is known to be committed. Later ones may have leases too.
	logEnd, err := d.Logs.LastIndex()
	if err != nil {
		return nil, err
	}
	stopped := &Stopped{dir: d, logEnd: logEnd}

	self := id.Hello()
	issued := newIssuedKeys(identity.SplitOf(self, why), !self.Lineage.NeverLed)

	side := &Stopped{dir: d, node: m.Dir.Node, http: map[string]string{}}
	issued.mayLag = side.readLog() != nil || !side.isAlone()

	lengths, err := d.Machine.UsedKeysAfter(stopped.unapplied(), func(length *pb.Keyspace, row fsm.KeyRow) error {
		issued.add(length, row)
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	return issued.floors(lengths), nil
}

// issuedKeys turns a loser's rows of used_keys into floors.
type issuedKeys struct {
	split     identity.Split
	hasServed bool // since its last recovery
	mayLag    bool // other members of its side may have leased more keys

	// The ends of the highest rows of three kinds, by the id of their length.
	sinceFork map[uint32]uint64
	margins   map[uint32]uint64
	batches   map[uint32]uint64 // see mayBeUncommitted

	newestBatch map[string]*pb.Used // by key space
}

func newIssuedKeys(split identity.Split, hasServed bool) *issuedKeys {
	return &issuedKeys{
		split:       split,
		hasServed:   hasServed,
		sinceFork:   map[uint32]uint64{},
		margins:     map[uint32]uint64{},
		batches:     map[uint32]uint64{},
		newestBatch: map[string]*pb.Used{},
	}
}

// add takes the rows of each length in ascending order.
func (k *issuedKeys) add(length *pb.Keyspace, row fsm.KeyRow) {
	used := row.Used
	switch {
	case used.Purpose == pb.Purpose_ALIAS:
		// A user has chosen this key, and it may lie anywhere.
	case k.isMargin(length, row):
		k.margins[length.Id] = row.To
	case k.split.IsAfterFork(raftlog.Position{Index: used.Index, Term: used.Term}):
		// Burned rows count too. A restore overwrites leases with them, and a second recovery burns
		// the keys of leases that this side has lost.
		k.sinceFork[length.Id] = row.To
	case k.mayBeUncommitted(length, used):
		k.batches[length.Id] = row.To
		if used.Index >= k.newestBatch[length.Name].GetIndex() {
			k.newestBatch[length.Name] = used
		}
	}
}

// isMargin reports whether a row was burned as a mere precaution: by the recovery that has split
// the cluster, or at the creation of a key space that has had no lease since.
func (k *issuedKeys) isMargin(length *pb.Keyspace, row fsm.KeyRow) bool {
	if row.Used.Purpose != pb.Purpose_BLOCKED {
		return false
	}

	from := k.split.RecoveredFrom
	isOfRecovery := from > 0 && row.Used.Index == from+recoveryOffset
	isOfCreation := row.From == 0 && row.Used.Time == length.CreatedAt && length.Tally != nil && length.BufferTerm == 0
	return isOfRecovery || isOfCreation
}

// mayBeUncommitted reports whether a row from before the fork may be that of a batch of codes which
// only the recovery has committed. Nobody receives the keys of other such leases, but an admin can
// list the codes of a batch.
func (k *issuedKeys) mayBeUncommitted(length *pb.Keyspace, used *pb.Used) bool {
	return k.split.RecoveredFrom > 0 && k.hasServed && length.Redeemable && used.Purpose == pb.Purpose_LEASE
}

// floors returns the floors of all key spaces, given the rows of all their lengths.
func (k *issuedKeys) floors(rows []*pb.Keyspace) (floors []*clusterpb.LoserFloor) {
	byName := map[string][]*pb.Keyspace{}
	for _, row := range rows {
		byName[row.Name] = append(byName[row.Name], row)
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		lengths := byName[name]
		position := k.floorOf(lengths)
		if position > 0 {
			floors = append(floors, &clusterpb.LoserFloor{Keyspace: formOf(lengths), Position: position})
		}

		// A winner that has the newest batch has the log up to it, and so all earlier batches.
		if end := highest(lengths, k.batches); end > position {
			floors = append(floors, &clusterpb.LoserFloor{Keyspace: formOf(lengths), Position: end, UnlessKnown: k.newestBatch[name]})
		}
	}
	return floors
}

// floorOf returns the floor of the key space with these lengths, or 0 if it needs none.
func (k *issuedKeys) floorOf(lengths []*pb.Keyspace) uint64 {
	position := highest(lengths, k.sinceFork)
	if position > 0 {
		// If the winner is a survivor with an older log, its own margin may end too early.
		position = max(position, highest(lengths, k.margins))
		if k.mayLag {
			position = aboveMissedKeys(lengths, position)
		}
	}

	// The key space's own floor may stand for the keys of an earlier loser. It costs nothing if the
	// winner has it too.
	var own uint64
	for _, length := range lengths {
		own += length.Floor
	}
	return max(position, own)
}

// A lagging node is assumed to have missed at most maxMissedKeys, and at most 1/missedShare of a key
// space. Unlike a recovery's margin, this one has no jump range. With it, a loser that has merely
// jumped would burn keys beyond the margin of a recovered winner.
const (
	maxMissedKeys = 10_000_000
	missedShare   = 10
)

// aboveMissedKeys raises a floor above the leases that a lagging node may have missed. They begin
// right at its floor, where the winner would continue too. Leases beyond this margin, as after
// a jump, stay unburned until a node that has them sends its floor.
func aboveMissedKeys(lengths []*pb.Keyspace, position uint64) uint64 {
	var size, end uint64
	for _, length := range lengths {
		size = fsm.SpaceOf(length).Size()
		end += size
	}
	position += min(maxMissedKeys, size/missedShare)

	last := lengths[len(lengths)-1]
	if !last.GetGrow() {
		return min(position, end)
	}
	return position
}

// highest returns the highest of the ends that the lengths have, counted through all lengths.
func highest(lengths []*pb.Keyspace, ends map[uint32]uint64) (position uint64) {
	var inShorterLengths uint64
	for _, length := range lengths {
		if end := ends[length.Id]; end > 0 {
			position = inShorterLengths + end
		}
		inShorterLengths += fsm.SpaceOf(length).Size()
	}
	return position
}

// formOf returns what the winner needs to recognize a key space, and an admin to create it again.
func formOf(lengths []*pb.Keyspace) *pb.Keyspace {
	first := lengths[0]
	last := lengths[len(lengths)-1] // has the current settings
	return &pb.Keyspace{
		Name:            first.Name,
		Alphabet:        first.Alphabet,
		Length:          first.Length,
		Prefix:          first.Prefix,
		Check:           first.Check,
		CaseInsensitive: first.CaseInsensitive,
		NoLeadingZero:   first.NoLeadingZero,
		Standalone:      first.Standalone,
		Redeemable:      first.Redeemable,
		Grow:            last.Grow,
		Restricted:      last.Restricted,
		RequireReceipt:  last.RequireReceipt,
	}
}
