package recovery

import (
	"cmp"
	"context"
	"maps"
	"math/bits"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file finds the fork: the point at which a node's log split from its cluster's log, as in a split brain.
//
// A node with such a log reports its leases (batches of keys that a leader reserved) to the cluster. The cluster
// burns their keys: it marks them as used for good. The report should leave out the leases from before the fork.
// The cluster already knows those, and callers may have given some of their keys back for reuse, which burning
// would waste.
//
// The fork is not always at the recovery that split the cluster, because a node that was restarted from a stale
// copy may have forked earlier. So the node sends the cluster a sample of its leases. If the cluster has one of
// these leases too, both sides have applied the same log up to that lease, and the fork is later.
//
// This method fails if both sides write an identical lease after the fork. That lease then seems to be from before
// the fork, and is wrongly left out of the report. Two things make identical leases unlikely:
//
//   - Their timestamps normally differ. The exception is a cluster whose leader once wrote a time in the future.
//     Timestamps never go back, so the following entries all get that same time.
//   - Their keys normally differ, because a leader that is elected after a restart starts its first lease at a
//     random key (except in tests with Config.NoJumps).
//
// Some leases from before the fork must be reported anyway, because the node may have handed out their keys again.
// For example, a caller takes keys with an idempotency key before the fork, and later gives them back to the
// cluster. A node that runs from a stale copy does not know that the keys were given back. If the first request is
// retried on that node, the node answers with the same keys. findReplays finds such leases.
//
// Tests: TestALoserLeavesOutTheLeasesFromBeforeTheFork, TestP1_ALoserReportsKeysFromBeforeTheRecovery and
// TestP1_AnOldCopyReportsTheKeysThatItHasReplayed in test/cluster/membership.

// commonPast has the newest lease that both histories are known to share, by the id of the tier.
type commonPast map[uint32]*pb.Used

// newCommonPast returns the past that ends with the leases that a cluster has confirmed.
func newCommonPast(shared []*clusterpb.LeaseRow) commonPast {
	past := commonPast{}
	for _, lease := range shared {
		if newest := past[lease.Tier]; newest == nil || compareAge(lease.Used, newest) > 0 {
			past[lease.Tier] = lease.Used
		}
	}
	return past
}

// has reports whether a row is a lease from before the fork. It compares times and indexes, because a
// restored cluster numbers its entries anew, and an admin can set a clock back.
func (p commonPast) has(tier *pb.Keyspace, used *pb.Used) bool {
	newest := p[tier.Id]
	return newest != nil && used.Purpose == pb.Purpose_LEASE && used.Index <= newest.GetIndex() && used.Time <= newest.GetTime()
}

// findReplays returns a function that reports whether the node may have handed out the keys of a lease (a batch of
// reserved keys) again after the fork. The fork is the point where the node's log split from the cluster's. A node
// hands out keys again when a client retries a request with an idempotency key, and gets the stored answer.
//
// The function reports false for voucher codes. For other keys, it reports true if both of these hold:
//
//   - The answer was still stored at the fork. Only a lease for a single request (a direct lease) has a stored
//     answer, which is kept for fsm.IdempotencyKept.
//   - A retry may have arrived since the fork. Each retry leaves a lease command with an idempotency key in the
//     log, so any such command for the same key space counts as a retry. If a part of the log is truncated or
//     unreadable, findReplays assumes that there was a retry.
func (s *Stopped) findReplays(past commonPast) func(tier *pb.Keyspace, used *pb.Used) bool {
	var newest *pb.Used // the fork is no earlier than this lease
	for _, lease := range past {
		if compareAge(lease, newest) > 0 {
			newest = lease
		}
	}

	retried, isComplete := s.spacesWithRetries(newest.GetIndex())
	return func(tier *pb.Keyspace, used *pb.Used) bool {
		wasStored := used.Direct && !tier.Redeemable && used.Time+fsm.IdempotencyKept.Milliseconds() >= newest.GetTime()
		return wasStored && (retried[tier.Name] || !isComplete)
	}
}

// spacesWithRetries returns the key spaces of the leases with an idempotency key that follow an index in the log.
// isComplete is false if some of those entries are truncated or unreadable.
func (s *Stopped) spacesWithRetries(after uint64) (spaces map[string]bool, isComplete bool) {
	last, err := s.dir.Logs.LastIndex()
	if err != nil || last < s.dir.DB.Applied().Index {
		return nil, false
	}

	spaces = map[string]bool{}
	for index := after + 1; index <= last; index++ {
		var stored raft.Log
		var entry pb.Entry
		if s.dir.Logs.GetLog(index, &stored) != nil || stored.Type == raft.LogCommand && proto.Unmarshal(stored.Data, &entry) != nil {
			return nil, false
		}

		for _, cmd := range entry.Commands {
			if lease := cmd.GetLease(); lease != nil && cmd.Idempotency != nil {
				spaces[cmp.Or(lease.Keyspace, fsm.DefaultKeyspace)] = true
			}
		}
	}
	return spaces, true
}

// compareAge orders rows from old to new.
func compareAge(a, b *pb.Used) int {
	return cmp.Or(cmp.Compare(a.GetTime(), b.GetTime()), cmp.Compare(a.GetIndex(), b.GetIndex()))
}

// sampleLeases returns the newest lease of each tier and age class.
func (s *Stopped) sampleLeases(ctx context.Context) ([]*clusterpb.LeaseRow, error) {
	state, err := s.dir.Machine.State()
	if err != nil {
		return nil, err
	}

	type group struct {
		tier     uint32
		ageClass int64
	}
	newest := map[group]*clusterpb.LeaseRow{}
	_, err = s.dir.Machine.UsedKeysAfter(s.unapplied(), func(tier *pb.Keyspace, row fsm.KeyRow) error {
		g := group{tier.Id, ageClass(state.Clock - row.Used.Time)}
		if row.Used.Purpose == pb.Purpose_LEASE && compareAge(row.Used, newest[g].GetUsed()) > 0 {
			newest[g] = &clusterpb.LeaseRow{Tier: tier.Id, Position: row.From, Used: row.Used}
		}
		return ctx.Err()
	})
	return slices.Collect(maps.Values(newest)), err
}

// ageClass rounds an age in milliseconds down to three binary digits. A year has about 130 classes. If the
// fork was an hour ago, the search misses it by less than a quarter of an hour.
func ageClass(age int64) int64 {
	age = max(age, 0)
	dropped := max(bits.Len64(uint64(age))-3, 0)
	return age >> dropped << dropped
}
