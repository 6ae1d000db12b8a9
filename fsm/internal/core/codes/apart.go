package codes

import (
	"bytes"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// This file keeps voucher codes from being spent twice after a split brain. A node that served requests while
// it was cut off may have redeemed or revoked codes that the cluster still considers valid. So before that
// node gives up its data, it reports its redemptions and revocations to the cluster. If the cluster lacks any
// of them, it refuses further redemptions in that key space until an admin accepts the loss. If the node
// merely issued keys, redemptions continue.
//
// Known limit: this refusal, called a suspension, can get lost if the cluster has split three ways. For example,
// n1, n2 and n3 each run on their own. n3 redeems a code, and then joins n2. n2 lacks that redemption, so it
// suspends the key space. If n2 now joins n1, n2 reports only its own redemptions. n1 learns of neither n3's
// redemption nor the suspension, and the code works again. So an admin must repeat the lost redemptions at n2
// before n2 joins n1.

const (
	// maxReportedRedemptions limits how many redemptions a node reports after a split brain. The cluster uses the
	// report to check whether it missed any redemption.
	//
	// A node with more redemptions reports only the newest ones, which is normally enough. If the cluster has one
	// of the reported redemptions, with the same timestamp, that redemption happened before the split. The
	// unreported ones are older still, so the cluster has them too. If the cluster has none of the reported
	// redemptions, it assumes that it also missed unreported ones.
	//
	// Known limit: the node finds the newest redemptions by their timestamps. If a leader's clock ran ahead
	// while 10,000 codes were redeemed, those redemptions look newer than later ones, which the report may
	// then leave out.
	maxReportedRedemptions = 10_000
	// reportPageBytes is the size of the keys and values at which a page of revocations is full. It
	// bounds the memory of both nodes, and the time that the cluster needs for one page.
	reportPageBytes = 256 << 10
)

// Reports lists what this node has done to the voucher codes of a key space, so that after a split brain the
// cluster can check whether it missed any of it. The list comes in pages that can be checked one by one:
//
//   - all batches of codes that were revoked, or whose start or expiry was changed
//   - all codes that were revoked individually
//   - the newest redemptions, on one last page
//
// A key space has one row for each key length. The argument first must be the row for the shortest keys.
func Reports(rows schema.Reader, first *pb.Keyspace) iter.Seq[*pb.CodeReport] {
	return func(yield func(*pb.CodeReport) bool) {
		for _, kind := range []byte{batchRows, useRows} {
			if !yieldRevocations(rows, first, kind, yield) {
				return
			}
		}

		if report := newestRedemptions(rows, first); len(report.Rows) > 0 {
			yield(report)
		}
	}
}

func newReport(first *pb.Keyspace) *pb.CodeReport {
	return &pb.CodeReport{Keyspace: first.Name, Permutation: reported.ID(first)}
}

// yieldRevocations yields the revoked or changed rows of one kind in pages. It returns false as soon as
// yield does.
func yieldRevocations(rows schema.Reader, first *pb.Keyspace, kind byte, yield func(*pb.CodeReport) bool) bool {
	page, size := newReport(first), 0
	wantsMore := true
	rows.Scan(store.Codes, rowPrefix(kind, first.Id), rowPrefix(kind, first.Id+1), func(key, value []byte) bool {
		isChanged := isRevokedOrUndone(key, value) || kind == batchRows && hasLaterChange(value, nil)
		if isChanged {
			page.Rows = append(page.Rows, &pb.CodeRow{Key: bytes.Clone(key), Value: bytes.Clone(value)})
			size += len(key) + len(value)
		}

		if size >= reportPageBytes {
			wantsMore = yield(page)
			page, size = newReport(first), 0
		}
		return wantsMore
	})
	return wantsMore && (len(page.Rows) == 0 || yield(page))
}

// newestRedemptions returns a report with up to maxReportedRedemptions rows.
func newestRedemptions(rows schema.Reader, first *pb.Keyspace) *pb.CodeReport {
	report := newReport(first)

	var newest [][]byte
	rows.Scan(store.Codes, rowPrefix(timeRows, first.Id), rowPrefix(timeRows, first.Id+1), func(key, _ []byte) bool {
		id, reference := decodeID(key, prefixSize+8)
		newest = append(newest, id.redemptionKey(reference))
		if len(newest) > maxReportedRedemptions {
			newest = newest[1:]
			report.MoreRedemptions = true
		}
		return true
	})
	for _, key := range newest {
		if value, ok := rows.Get(store.Codes, key); ok {
			report.Rows = append(report.Rows, &pb.CodeRow{Key: key, Value: bytes.Clone(value)})
		}
	}
	return report
}

// Lacks reports whether a code of this key space may be valid although the reporting node has
// redeemed or revoked it. It ignores batches that the key space lacks, whose codes are not valid.
func (r Reader) Lacks(report *pb.CodeReport) (lacks bool, err error) {
	rows := slices.DeleteFunc(slices.Clone(report.Rows), func(row *pb.CodeRow) bool {
		return Check(row.Key, row.Value) != nil || spaceOf(row.Key) != r.tiers[0].ID
	})

	err = r.view(func(_ *viewRows, l *ledger) {
		mayLackOlder := report.MoreRedemptions && !slices.ContainsFunc(rows, l.hasRedemption)
		lacks = mayLackOlder || slices.ContainsFunc(rows, l.lacks)
	})
	return lacks, err
}

// hasRedemption reports whether the cluster has a reported redemption from before the two logs diverged. A
// shop may have repeated a later redemption in the cluster, but then the two timestamps differ.
func (l *ledger) hasRedemption(row *pb.CodeRow) bool {
	own, theirs := &pb.Redemption{}, &pb.Redemption{}
	return row.Key[0] == redemptionRows && l.read(row.Key, own) && proto.Unmarshal(row.Value, theirs) == nil && own.Time == theirs.Time
}

// lacks is [Reader.Lacks] for one well-formed row.
func (l *ledger) lacks(row *pb.CodeRow) bool {
	switch kind := row.Key[0]; kind {
	case batchRows:
		own := &pb.Take{}
		value, ok := l.rows.Get(store.Codes, row.Key)
		return ok && proto.Unmarshal(value, own) == nil && own.RevokedAt == 0 && isNewer(row.Key, row.Value, value)

	case useRows, redemptionRows:
		id, reference := decodeID(row.Key, prefixSize)
		code := l.code(id)
		if code == nil || code.isRevoked() {
			return false
		}
		return kind == useRows || !isRevokedOrUndone(row.Key, row.Value) && l.redemption(code, reference) == nil
	}
	return false
}
