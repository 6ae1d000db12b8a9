package recovery

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A key is in used_keys before anybody receives it, and each row there names the log entry that
// wrote it. So the state tells which keys a loser may have issued since the fork, even if its log
// has been compacted.

// A report is one log entry of the winner. Above these limits, it includes the narrowest gaps
// between its runs, which are usually aliases and returned keys.
const (
	maxRunsPerLength = 1024
	maxRunsPerReport = 64 * maxRunsPerLength
)

// readReport returns all keys that the node may have issued without the knowledge of the winner
// that why names. If why names none, all keys count. It also returns the members of its side.
func readReport(ctx context.Context, m Member, id *identity.File, why *identity.Refusal) (*clusterpb.BurnRequest, []raft.Server, error) {
	d, closeDir := m.dir(ctx, id)
	defer closeDir()

	for _, step := range []func() error{d.GuardDisk, d.Open, d.Replay} {
		// A node has issued no keys after the entry at which it diverges, because it stops there.
		if err := step(); err != nil && !errors.Is(err, fsm.ErrDiverged) {
			return nil, nil, err
		}
	}

	// Replay stops at the last entry that is known to be committed. Later ones may have leases too.
	logEnd, err := d.Logs.LastIndex()
	if err != nil {
		return nil, nil, err
	}
	stopped := &Stopped{dir: d, logEnd: logEnd}

	issued := newIssuedKeys(identity.SplitOf(id.Hello(), why))
	lengths, err := d.Machine.UsedKeysAfter(stopped.unapplied(), func(length *pb.Keyspace, row fsm.KeyRow) error {
		issued.add(length, row)
		return ctx.Err()
	})
	if err != nil {
		return nil, nil, err
	}

	// This side may have won against a third one.
	reported, err := d.Machine.ForeignKeys()
	request := issued.report(lengths)
	request.Keys = append(request.Keys, reported...)

	side := &Stopped{dir: d, http: map[string]string{}}
	_ = side.readLog() // a damaged log must not hold back the keys, and yields the members up to the damage
	return request, side.members.Servers, err
}

// issuedKeys sorts a loser's rows of used_keys. Its maps have the ids of lengths as keys.
type issuedKeys struct {
	split     identity.Split
	sinceFork map[uint32][]keyspace.Run
	margins   map[uint32][]keyspace.Run
}

func newIssuedKeys(split identity.Split) *issuedKeys {
	return &issuedKeys{
		split:     split,
		sinceFork: map[uint32][]keyspace.Run{},
		margins:   map[uint32][]keyspace.Run{},
	}
}

// add takes the rows of each length in ascending order.
func (k *issuedKeys) add(length *pb.Keyspace, row fsm.KeyRow) {
	used, id := row.Used, length.Id
	switch {
	case used.Purpose == pb.Purpose_ALIAS, row.From >= length.HighWaterMark:
		// A user has chosen this key. Its row says burned if a restore has dropped the link.
	case used.Purpose == pb.Purpose_RETURNED:
		// Nobody has these keys.
	case k.isMargin(length, row):
		k.margins[id] = appendRun(k.margins[id], row.Run)
	case k.split.IsAfterFork(raftlog.Position{Index: used.Index, Term: used.Term}):
		// Burned rows count too. A restore overwrites leases with them, and a second recovery burns
		// the keys of leases that this side has lost.
		k.sinceFork[id] = appendRun(k.sinceFork[id], row.Run)
	case length.Redeemable && k.split.RecoveredFrom > 0:
		// Only the recovery may have committed this batch. Nobody receives the keys of other such
		// leases, but an admin can list codes. A batch that the winner has costs it nothing.
		k.sinceFork[id] = appendRun(k.sinceFork[id], row.Run)
	}
}

// isMargin reports whether a row was burned as a mere precaution: by the recovery that has split
// the cluster, or at the start of a length that was added since.
func (k *issuedKeys) isMargin(length *pb.Keyspace, row fsm.KeyRow) bool {
	used, from := row.Used, k.split.RecoveredFrom
	if from == 0 || used.Purpose != pb.Purpose_BLOCKED || used.Lease != 0 {
		return false
	}

	isOfRecovery := used.Index == from+recoveryOffset
	isOfStart := row.From == 0 && used.Time == length.CreatedAt
	return isOfRecovery || isOfStart
}

// appendRun appends a run, or extends the last one if the two touch. A side may have millions of
// leases, and most are adjacent.
func appendRun(runs []keyspace.Run, run keyspace.Run) []keyspace.Run {
	if n := len(runs); n > 0 && runs[n-1].To == run.From {
		runs[n-1].To = run.To
		return runs
	}
	return append(runs, run)
}

// report returns the request for the winner, given the rows of all lengths.
func (k *issuedKeys) report(lengths []*pb.Keyspace) *clusterpb.BurnRequest {
	request := &clusterpb.BurnRequest{}
	maxRuns := min(maxRunsPerLength, maxRunsPerReport/max(len(lengths), 1))

	// A floor counts through all lengths of a key space.
	floors := map[string]uint64{}
	inShorterLengths := map[string]uint64{}
	for _, length := range lengths {
		if runs := k.runsOf(length); len(runs) > 0 {
			keys := fsm.ForeignKeysOf(length, runs, maxRuns)
			request.Keys = append(request.Keys, keys)
			floors[length.Name] = inShorterLengths[length.Name] + slices.Max(keys.Bounds)
		}
		inShorterLengths[length.Name] += fsm.SpaceOf(length).Size()
	}

	for _, name := range slices.Sorted(maps.Keys(floors)) {
		request.Floors = append(request.Floors, &pb.Floor{Keyspace: name, Position: floors[name]})
	}
	return request
}

// runsOf returns the positions of a length that the winner must burn.
func (k *issuedKeys) runsOf(length *pb.Keyspace) []keyspace.Run {
	runs := k.sinceFork[length.Id]

	// Both margins stand for the keys of the lost nodes. If this log has more leases than the
	// winner's, the winner's margin may end too early.
	if len(runs) > 0 && k.split.WinnerIsRecovered {
		runs = append(runs, k.margins[length.Id]...)
	}

	// An admin's floor stands for issued keys, even where a margin has burned them first.
	if length.Floor > 0 {
		runs = append(runs, keyspace.Run{To: length.Floor})
	}
	return runs
}
