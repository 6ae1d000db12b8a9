package codes

import (
	"cmp"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A batch is the voucher codes that one request issued. A tier is the keys of one length in a key space.

const (
	// maxShown limits the redemptions in a State.
	maxShown = 100
	// maxScanned limits the rows that one read scans, whether they match or not.
	maxScanned = 20_000
)

// Reader reads the codes of one redeemable key space. Each call sees one committed state.
type Reader struct {
	db    *store.DB
	tiers []spacerow.Tier
}

// NewReader returns the Reader of the key space with these tiers.
func NewReader(db *store.DB, tiers []spacerow.Tier) Reader {
	return Reader{db: db, tiers: tiers}
}

// viewRows adapts a store.View to source.
type viewRows struct {
	*store.Cursor
	view *store.View
	err  error
}

func (v *viewRows) Floor(t store.Table, prefix, key []byte) (k, value []byte, ok bool) {
	k, value, ok, err := v.view.Floor(t, prefix, key)
	v.err = cmp.Or(v.err, err)
	return k, value, ok
}

// view calls read with one committed state, which read can scan through viewRows, or query through
// the ledger. It returns the first error that either has recorded.
func (r Reader) view(read func(*viewRows, *ledger)) error {
	view, err := r.db.View()
	if err != nil {
		return err
	}
	defer view.Close()

	rows := &viewRows{Cursor: view.Cursor(), view: view}
	defer rows.Close()

	l := &ledger{rows: rows}
	read(rows, l)
	return cmp.Or(rows.Err(), rows.err, l.err)
}

// Space returns the counts of the key space, and whether it is suspended.
func (r Reader) Space() (*pb.CodeSpace, error) {
	row := &pb.CodeSpace{}
	return row, schema.GetRow(r.db, store.Codes, rowPrefix(spaceRows, r.tiers[0].ID), row)
}

// IsAllRevoked reports whether all codes of a batch are revoked, together or one by one.
func (r Reader) IsAllRevoked(batch uint64) (bool, error) {
	row := &pb.Take{}
	err := schema.GetRow(r.db, store.Codes, batchID(r.tiers[0].ID, batch).key(), row)
	return row.Id != 0 && row.Counts.GetRevoked() >= row.Counts.GetIssued(), err
}

// State is the state of a code.
type State struct {
	Code    string   // the canonical spelling; "" if the code is mistyped
	Refusal pb.Code  // why it cannot be redeemed, or Code_OK; this ignores Suspended and Pause
	Take    *pb.Take // nil unless it is issued

	UsesLeft    uint64
	Redemptions []Redemption // up to maxShown that were not undone, the oldest first
	Suspended   bool
	Pause       *pb.Pause // set while no code is redeemed after a long downtime
}

// Redemption is a redemption with its code and its batch.
type Redemption struct {
	*pb.Redemption
	Code      string
	Reference string
	Take      uint64
	Label     string
}

// Verify returns the state of a code, given as a person typed it, without redeeming it. An invalid
// code is no error: State.Refusal says what is wrong. Codes expire by the replicated clock.
func (r Reader) Verify(text string) (State, error) {
	// If the text is no code, Respell returns its best reading, and locate refuses that.
	text, _ = Respell(r.tiers, text)
	id, spelling, refused := locate(r.tiers, text)
	if refused != nil {
		return State{Code: spelling, Refusal: refused.Code}, nil
	}

	state := State{Code: spelling, Refusal: pb.Code_CODE_NOT_ISSUED}
	err := r.view(func(rows *viewRows, l *ledger) {
		code := l.code(id)
		if code == nil {
			return
		}

		cluster := &pb.ClusterState{}
		l.fail(schema.ReadRow(rows, store.Meta, schema.StateKey, cluster))

		state.Take = code.batch
		state.UsesLeft = usesLeft(code.batch, code.use)
		state.Refusal = validity(code.batch, code.use, cluster.Clock)
		state.Suspended = l.space(id.space).RedemptionsLost
		state.Pause = cluster.Pause
		state.Redemptions = redemptionsOf(rows, l, code, spelling)
	})
	return state, err
}

// redemptionsOf returns up to maxShown redemptions of a code, sorted by time. It leaves out those that were
// undone.
//
// If the code has more redemptions, the result is not necessarily the oldest ones, because the table is not
// ordered by time. The result can also be incomplete if very many were undone, because the scan stops after
// maxScanned rows.
func redemptionsOf(rows *viewRows, l *ledger, code *issuedCode, spelling string) (list []Redemption) {
	wanted := min(code.use.Redemptions, maxShown)
	if wanted == 0 {
		return nil
	}

	nextCode := codeID{space: code.space, tier: code.tier, pos: code.pos + 1}
	from, to := code.key(redemptionRows), nextCode.key(redemptionRows)
	scanned := 0
	rows.Scan(store.Codes, from, to, func(key, value []byte) bool {
		row := &pb.Redemption{}
		l.fail(proto.Unmarshal(value, row))
		if row.UndoneAt == 0 {
			list = append(list, Redemption{
				Redemption: row,
				Code:       spelling,
				Reference:  string(key[prefixSize+codeIDSize:]),
				Take:       code.batch.Id,
				Label:      code.batch.Label,
			})
		}

		scanned++
		return uint64(len(list)) < wanted && scanned < maxScanned
	})

	slices.SortStableFunc(list, func(a, b Redemption) int { return cmp.Compare(a.Time, b.Time) })
	return list
}

// HasRedeemed reports whether the given voucher code was ever redeemed under the given reference (the caller's name
// for a redemption, such as an order id). A redemption counts even if it was undone later.
//
// The HTTP API throttles clients that guess codes. It uses HasRedeemed so that a throttled client can still
// retry or undo its own redemption.
func (r Reader) HasRedeemed(text, reference string) (bool, error) {
	text, _ = Respell(r.tiers, text)
	id, _, refused := locate(r.tiers, text)
	if refused != nil {
		return false, nil
	}
	// Time is 0 if there is no row, or if the reference was undone without a redemption.
	row := &pb.Redemption{}
	err := schema.GetRow(r.db, store.Codes, id.redemptionKey(reference), row)
	return row.Time != 0, err
}

// ValidShare returns an upper bound for the chance that a randomly guessed code is valid. It errs on the high
// side, because it counts expired codes as valid, and assumes that all codes have the shortest length. The
// HTTP API uses the result to warn that codes are too easy to guess, and to limit wrong guesses.
func (r Reader) ValidShare() (float64, error) {
	row, err := r.Space()
	counts := row.Counts

	// A code can be both redeemed and revoked, so only the larger count is surely invalid.
	valid := counts.GetIssued() - max(counts.GetRedeemed(), counts.GetRevoked())
	return min(1, float64(valid)/r.tiers[0].Perm.Space().Combinations()), err
}

// Query selects a page of a list.
type Query struct {
	Label string // "" selects all
	From  string // the end of the previous page; "" for the first one
	Limit int

	Unlabeled   bool // select the batches without a label, or their redemptions
	NewestFirst bool // only for batches
}

// hasLabel reports whether the query selects one label, which may be the empty one.
func (q Query) hasLabel() bool { return q.Label != "" || q.Unlabeled }

// page reads one page of a list. It scans the rows of the given kind, such as batchRows, from q.From on, and calls
// add for each row. add must report whether the row matched the query. The scan stops after q.Limit matches or
// maxScanned rows, so a page can be short if few rows match. The result next is where the following page starts, or
// "" if this page is the last.
func (r Reader) page(kind byte, q Query, add func(l *ledger, key, value []byte) bool) (next string, err error) {
	// The id of its first tier identifies the whole key space.
	space := r.tiers[0].ID
	from := append(rowPrefix(kind, space), q.From...)
	to := rowPrefix(kind, space+1)

	var added, scanned int
	err = r.view(func(rows *viewRows, l *ledger) {
		visit := func(key, value []byte) bool {
			if added == q.Limit || scanned == maxScanned {
				next = string(key[prefixSize:])
				return false
			}

			scanned++
			if add(l, key, value) {
				added++
			}
			return true
		}

		if kind == batchRows && q.NewestFirst {
			rows.scanBatchesBack(space, q.From, visit)
		} else {
			rows.Scan(store.Codes, from, to, visit)
		}
	})

	return next, err
}

// Takes returns a page of batches, by default the oldest first, and Query.From for the next one.
func (r Reader) Takes(q Query) (batches []*pb.Take, next string, err error) {
	next, err = r.page(batchRows, q, func(l *ledger, _, value []byte) bool {
		batch := &pb.Take{}
		l.fail(proto.Unmarshal(value, batch))
		if q.hasLabel() && batch.Label != q.Label {
			return false
		}
		batches = append(batches, batch)
		return true
	})
	return batches, next, err
}

// Label is a label with the counts of its codes.
type Label struct {
	Name   string
	Counts *pb.CodeCounts
}

// Labels is like Takes for the labels, in the order of their bytes. It ignores q.Label.
func (r Reader) Labels(q Query) (labels []Label, next string, err error) {
	next, err = r.page(labelRows, q, func(l *ledger, key, value []byte) bool {
		label := Label{Name: string(key[prefixSize:]), Counts: &pb.CodeCounts{}}
		l.fail(proto.Unmarshal(value, label.Counts))
		labels = append(labels, label)
		return true
	})
	return labels, next, err
}

// Redemptions returns a page of redemptions, the oldest first, including those that were undone.
// next is Query.From for the following page, or "" at the end. A short page need not be the last.
func (r Reader) Redemptions(q Query) (list []Redemption, next string, err error) {
	next, err = r.page(timeRows, q, func(l *ledger, key, value []byte) bool {
		// The value has the id of the batch, and then its label. Comparing the label allocates
		// nothing, which matters if few rows match.
		label := value[8:]
		if q.hasLabel() && string(label) != q.Label {
			return false
		}

		// In the key, the code follows the 8 bytes of the time.
		id, reference := decodeID(key, prefixSize+8)
		item := Redemption{
			Redemption: &pb.Redemption{},
			Code:       r.codeAt(id),
			Reference:  reference,
			Take:       binary.BigEndian.Uint64(value),
			Label:      string(label),
		}
		l.read(id.redemptionKey(reference), item.Redemption)
		list = append(list, item)
		return true
	})
	return list, next, err
}

// codeAt returns the text of a code, or "" if its tier was added after the Reader was created.
func (r Reader) codeAt(id codeID) string {
	for _, tier := range r.tiers {
		if tier.ID == id.tier && id.pos < tier.Perm.Size() {
			return string(tier.Perm.AppendKey(nil, id.pos))
		}
	}
	return ""
}
