package recovery

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Invariant: a readable data directory that has served apart from its cluster reports its keys and
// codes before it is set aside.
//
// A directory serves only what a majority of its voters has stored. So if each such majority includes
// a voter that still runs in the cluster, with the same disk id, then the cluster has all entries that
// the directory has served. That holds for a damaged follower among n1, n2 and n3, which therefore
// reports nothing. It does not hold for a copy of n1 from the time when n1 was the only voter.
//
// The argument fails if the cluster's own members were rolled back, which an admin accepts with
// --force. And the loser of a split brain knows that it was apart. Both always report.
//
// Tests: TestP1_AnOldCopyReportsItsKeys and TestP14_AnOrdinaryRejoinCostsNothing in test/cluster/membership.

// reportIfApart returns what a directory must report to the cluster that has replaced it, or nil. why
// is the directory's refusal, if it has one. running has the disk ids of the cluster's voters.
func reportIfApart(ctx context.Context, m Member, id *identity.File, why *identity.Refusal, running []string) (*clusterpb.BurnRequest, error) {
	mustReport := id.IsRejoinForced() || why.Has(identity.OtherLineage)
	if !mustReport && why.Has(identity.OtherCluster) { // its key spaces have other secrets
		return nil, nil
	}

	if !mustReport {
		voters, err := readVoters(ctx, m, id)
		if err != nil && !why.Has(identity.OldCopy) {
			return nil, nil // it is unreadable, and nothing suggests that it was apart
		}
		if err != nil || !hasMajorityApart(voters, running) {
			return nil, err
		}
	}

	report, _, err := readReport(ctx, m, id, why)
	return report, err
}

// hasMajorityApart reports whether those voters of a directory that do not run in the cluster are a
// majority. Both lists have disk ids. Older releases do not say who runs; then only a single voter is
// known to need no other.
func hasMajorityApart(voters, running []string) bool {
	if len(running) == 0 {
		return len(voters) == 1
	}

	apart := slices.DeleteFunc(slices.Clone(voters), func(disk string) bool { return slices.Contains(running, disk) })
	return len(apart) > len(voters)/2
}

// readVoters returns the disk ids of the voters in a directory's log. An unknown one is "".
func readVoters(ctx context.Context, m Member, id *identity.File) (disks []string, err error) {
	d, closeDir := m.dir(ctx, id)
	defer func() { err = errors.Join(err, closeDir()) }()

	stopped := &Stopped{dir: d}
	for _, step := range []func() error{d.GuardDisk, d.Open, stopped.readLog} {
		if err := step(); err != nil {
			return nil, err
		}
	}

	for _, member := range stopped.members.Servers {
		if member.Suffrage == raft.Voter {
			disks = append(disks, stopped.rows[string(member.ID)].GetDiskId())
		}
	}
	return disks, nil
}
