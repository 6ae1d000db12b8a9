package codes

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// This file lists voucher codes, which kgs issues in batches. Each code is computed from a number, and kgs stores
// only the ranges of numbers that each batch used. So List walks these ranges in ascending order, and computes
// the codes again.
//
// A code is listed if and only if Verify finds it. The ranges include codes with a blocked word, which were never
// issued, so List leaves those out. Keys that an admin had banned before the batch was issued need no such check,
// because the ranges do not include them.
//
// Ascending order is normally also the order in which a batch issued its codes. The exception is a batch from
// before cmdset.OrderedCodes, which could issue the numbers 990 to 999 and then 0 to 9. List shows 0 to 9 first.
//
// To list one batch, List scans past the ranges of all other batches, which takes milliseconds per page. There
// is no index from a batch to its ranges, because older releases wrote none.

// listStep is the largest number of positions that a list spells at a time.
const listStep = 1000

// ListQuery selects a page of codes. A code must match all filters that are set.
type ListQuery struct {
	Take    uint64   // the id of a batch; 0 selects all
	Label   string   // "" selects all
	Refusal *pb.Code // the state, as in State; nil selects all

	From  string // Next of the previous page; "" for the first one
	Limit int
}

// Listed is a code in a list. Its fields are those of [State].
type Listed struct {
	Code     string
	Refusal  pb.Code
	Take     *pb.Take // the codes of a batch share it
	UsesLeft uint64
}

// ListPage is a page of codes.
type ListPage struct {
	Codes []Listed
	Next  string // ListQuery.From for the next page; "" at the end

	// StaleAt is the next time after the replicated clock at which a batch of this page starts or
	// expires, or 0. Batches whose codes were left out because of their state count too.
	StaleAt int64
}

// List returns a page of the issued voucher codes. The work for one page is limited (maxScanned), so a page
// can be short or even empty although more pages follow. isUnknownBatch is true if q.Take is the id of a
// batch that does not exist.
func (r Reader) List(q ListQuery) (_ ListPage, isUnknownBatch bool, err error) {
	// The id of its first tier identifies the whole key space.
	space := r.tiers[0].ID
	start := codeID{space: space}
	if len(q.From) == codeIDSize {
		start, _ = decodeID(append(rowPrefix(runRows, space), q.From...), prefixSize)
	}

	list := lister{query: q, tiers: r.tiers}
	err = r.view(func(rows *viewRows, l *ledger) {
		isUnknownBatch = q.Take != 0 && l.batch(space, q.Take) == nil
		if isUnknownBatch {
			return
		}

		cluster := &pb.ClusterState{}
		l.fail(schema.ReadRow(rows, store.Meta, schema.StateKey, cluster))

		list.rows = rows
		list.ledger = l
		list.clock = cluster.Clock
		list.fill(start)
	})
	return list.page, isUnknownBatch, err
}

// lister fills one page of codes from one committed state.
type lister struct {
	query  ListQuery
	tiers  []spacerow.Tier
	rows   *viewRows
	ledger *ledger
	clock  int64 // the replicated clock

	page    ListPage
	scanned int // runs and positions
}

// fill adds the codes from start on, until the page is full or has done its share of work.
func (l *lister) fill(start codeID) {
	// The previous page may have ended within a run.
	firstRun := start
	if around := l.ledger.runBefore(start); around.has(start) {
		firstRun.pos = around.From
	}

	row := &pb.CodeRun{}
	from, to := firstRun.key(runRows), rowPrefix(runRows, start.space+1)
	l.rows.Scan(store.Codes, from, to, func(key, value []byte) bool {
		next, _ := decodeID(key, prefixSize)
		if next == firstRun {
			next = start
		}
		if l.scanned >= maxScanned {
			l.endAt(next)
			return false
		}

		l.scanned++
		l.ledger.fail(proto.Unmarshal(value, row))
		if batch := l.selectedBatch(next.space, row.Take); batch != nil {
			l.addRun(next, row.To, batch)
		}
		return l.page.Next == ""
	})
}

// selectedBatch returns the batch with this id, or nil if the query does not select it.
func (l *lister) selectedBatch(space uint32, id uint64) *pb.Take {
	if l.query.Take != 0 && l.query.Take != id {
		return nil
	}

	batch := l.ledger.batch(space, id)
	if l.query.Label != "" && l.query.Label != batch.GetLabel() {
		return nil
	}
	return batch
}

// addRun adds the codes of a batch, or as many as fit. It starts with the given code, and stops at the end position.
func (l *lister) addRun(next codeID, end uint64, batch *pb.Take) {
	// A tier is unknown if it was added after the Reader was created. Its codes are newer than the
	// request then.
	at := slices.IndexFunc(l.tiers, func(tier spacerow.Tier) bool { return tier.ID == next.tier })
	if at < 0 {
		return
	}
	tier := l.tiers[at]
	end = min(end, tier.Perm.Size())

	l.noteChange(batch.NotBefore)
	l.noteChange(batch.ExpiresAt)
	if !l.mayMatch(batch) {
		return
	}

	for next.pos < end {
		if l.isFull() || l.scanned >= maxScanned {
			l.endAt(next)
			return
		}
		// A short page needs few positions, unless a filter rejects most codes.
		step := min(max(l.query.Limit, l.scanned), listStep)
		next.pos = l.addStep(tier, next, min(end, next.pos+uint64(step)), batch)
	}
}

// mayMatch reports whether a code of the batch can have the state that the query selects. All codes have the
// state of their batch, except for those that were redeemed or revoked one by one.
func (l *lister) mayMatch(batch *pb.Take) bool {
	want := l.query.Refusal
	if want == nil || *want == validity(batch, untouched, l.clock) {
		return true
	}
	return batch.RevokedAt == 0 && hasUses(batch) && (*want == pb.Code_CODE_REDEEMED || *want == pb.Code_CODE_REVOKED)
}

// hasUses reports whether a code of the batch has a row that changes its state.
func hasUses(batch *pb.Take) bool {
	return batch.Counts.GetRedemptions() > 0 || batch.Counts.GetRevoked() > 0
}

// addStep is addRun for up to listStep positions. It returns the first position that it has not
// looked at.
func (l *lister) addStep(tier spacerow.Tier, first codeID, end uint64, batch *pb.Take) uint64 {
	step := keyspace.Run{From: first.pos, To: end}
	keys := tier.Perm.AppendKeys(nil, step.From, step.Len())

	// The counts save a scan for each unused batch. That matters if batches have one code each.
	var uses map[uint64]*pb.CodeUse
	if hasUses(batch) {
		uses = l.readUses(first, end)
	}

	pos := step.From
	for key := range slices.Chunk(keys, tier.Perm.Space().KeyLength()) {
		if l.isFull() {
			break
		}
		if !tier.Blocklist.Blocks(key) {
			l.addCode(key, batch, uses[pos])
		}
		l.scanned++
		pos++
	}
	return pos
}

// untouched stands for the row of a code that has none.
var untouched = &pb.CodeUse{}

// addCode adds a code if the query selects its state. use is nil if the code has no row.
func (l *lister) addCode(code []byte, batch *pb.Take, use *pb.CodeUse) {
	if use == nil {
		use = untouched
	}

	refusal := validity(batch, use, l.clock)
	if l.query.Refusal != nil && *l.query.Refusal != refusal {
		return
	}
	l.page.Codes = append(l.page.Codes, Listed{
		Code:     string(code),
		Refusal:  refusal,
		Take:     batch,
		UsesLeft: usesLeft(batch, use),
	})
}

// readUses returns the rows of the codes from first up to the position end, by their position.
// Most codes have no row, so one scan is faster than a lookup for each.
func (l *lister) readUses(first codeID, end uint64) map[uint64]*pb.CodeUse {
	uses := map[uint64]*pb.CodeUse{}
	after := codeID{space: first.space, tier: first.tier, pos: end}
	l.rows.Scan(store.Codes, first.key(useRows), after.key(useRows), func(key, value []byte) bool {
		use := &pb.CodeUse{}
		l.ledger.fail(proto.Unmarshal(value, use))
		id, _ := decodeID(key, prefixSize)
		uses[id.pos] = use
		return true
	})
	return uses
}

// noteChange records a time at which a batch starts or expires, unless it has passed.
func (l *lister) noteChange(at int64) {
	if at > l.clock && (l.page.StaleAt == 0 || at < l.page.StaleAt) {
		l.page.StaleAt = at
	}
}

func (l *lister) isFull() bool { return len(l.page.Codes) >= l.query.Limit }

// endAt ends the page. The next one starts at next.
func (l *lister) endAt(next codeID) { l.page.Next = string(next.appendTo(nil)) }
