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

const (
	// maxShown limits the redemptions in a State.
	maxShown = 100
	// maxScanned limits the rows that one read scans, whether they match or not.
	maxScanned = 20_000
)

// Reader reads the codes of one redeemable key space. Each call sees one committed state.
type Reader struct {
	db      *store.DB
	lengths []spacerow.Length
}

// NewReader returns the Reader of the key space with these lengths.
func NewReader(db *store.DB, lengths []spacerow.Length) Reader { return Reader{db, lengths} }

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
	return row, schema.GetRow(r.db, store.Codes, rowPrefix(spaceRows, r.lengths[0].ID), row)
}

// State is the state of a code.
type State struct {
	Code    string   // the canonical spelling; "" if the code is mistyped
	Refusal pb.Code  // why it cannot be redeemed, or Code_OK; this ignores Suspended
	Take    *pb.Take // nil unless it is issued

	UsesLeft    uint64
	Redemptions []Redemption // up to maxShown that were not undone, the oldest first
	Suspended   bool
}

// Redemption is a redemption with its code and its take.
type Redemption struct {
	*pb.Redemption
	Code, Reference string
	Take            uint64
	Label           string
}

// Verify returns the state of a code, given as a person typed it. Codes expire by the machine's
// clock.
func (r Reader) Verify(text string) (s State, err error) {
	text, _ = Respell(r.lengths, text)
	at, code, refused := locate(r.lengths, text)
	if refused != nil {
		return State{Code: code, Refusal: refused.Code}, nil
	}

	s = State{Code: code, Refusal: pb.Code_CODE_NOT_ISSUED}
	err = r.view(func(rows *viewRows, l *ledger) {
		c := l.code(at)
		if c == nil {
			return
		}

		state := &pb.ClusterState{}
		l.fail(schema.ReadRow(rows, store.Meta, schema.StateKey, state))
		s.Take, s.UsesLeft, s.Refusal = c.take, usesLeft(c.take, c.use), validity(c.take, c.use, state.Clock)
		s.Suspended = l.space(at.space, false).RedemptionsLost
		want, scanned := min(c.use.Redemptions, maxShown), 0
		if want == 0 {
			return
		}

		rows.Scan(store.Codes, at.key(redemptionRows), codeID{at.space, at.length, at.pos + 1}.key(redemptionRows), func(key, value []byte) bool {
			row := &pb.Redemption{}
			l.fail(proto.Unmarshal(value, row))
			if row.UndoneAt == 0 {
				s.Redemptions = append(s.Redemptions, Redemption{row, code, string(key[prefixSize+codeIDSize:]), c.take.Id, c.take.Label})
			}
			scanned++
			return uint64(len(s.Redemptions)) < want && scanned < maxScanned
		})
	})

	slices.SortStableFunc(s.Redemptions, func(a, b Redemption) int { return cmp.Compare(a.Time, b.Time) })
	return s, err
}

// HasRedeemed reports whether a reference has redeemed a typed code, even if the redemption was
// undone.
func (r Reader) HasRedeemed(text, reference string) (bool, error) {
	text, _ = Respell(r.lengths, text)
	at, _, refused := locate(r.lengths, text)
	if refused != nil {
		return false, nil
	}
	row := &pb.Redemption{}
	err := schema.GetRow(r.db, store.Codes, at.redemptionKey(reference), row)
	return row.Time != 0, err
}

// ValidShare returns an upper bound of the chance that a guessed code is valid. It counts
// expired codes too, and assumes that all have the shortest length.
func (r Reader) ValidShare() (float64, error) {
	row, err := r.Space()
	n := row.Counts
	valid := n.GetIssued() - max(n.GetRedeemed(), n.GetRevoked()) // a code can be both
	return min(1, float64(valid)/float64(r.lengths[0].Perm.Size())), err
}

// Query selects a page of a list.
type Query struct {
	Label string // "" selects all
	From  string // the end of the previous page; "" for the first one
	Limit int
}

// page passes rows of one kind to add, which reports whether it has added the row. It returns
// where the next page starts, or "". If few rows match, a page ends before it is full.
func (r Reader) page(kind byte, q Query, add func(l *ledger, key, value []byte) bool) (next string, err error) {
	space, added, scanned := r.lengths[0].ID, 0, 0
	err = r.view(func(rows *viewRows, l *ledger) {
		rows.Scan(store.Codes, append(rowPrefix(kind, space), q.From...), rowPrefix(kind, space+1), func(key, value []byte) bool {
			if added == q.Limit || scanned == maxScanned {
				next = string(key[prefixSize:])
				return false
			}
			if scanned++; add(l, key, value) {
				added++
			}
			return true
		})
	})

	return next, err
}

// Takes returns a page of takes, the oldest first, and Query.From for the next one.
func (r Reader) Takes(q Query) (takes []*pb.Take, next string, err error) {
	next, err = r.page(takeRows, q, func(l *ledger, _, value []byte) bool {
		take := &pb.Take{}
		l.fail(proto.Unmarshal(value, take))
		if q.Label != "" && take.Label != q.Label {
			return false
		}
		takes = append(takes, take)
		return true
	})
	return takes, next, err
}

// Label is a label with the counts of its codes.
type Label struct {
	Name   string
	Counts *pb.CodeCounts
}

// Labels is like Takes for the labels, in the order of their bytes. It ignores q.Label.
func (r Reader) Labels(q Query) (labels []Label, next string, err error) {
	next, err = r.page(labelRows, q, func(l *ledger, key, value []byte) bool {
		label := Label{string(key[prefixSize:]), &pb.CodeCounts{}}
		l.fail(proto.Unmarshal(value, label.Counts))
		labels = append(labels, label)
		return true
	})
	return labels, next, err
}

// Redemptions is like Takes for the redemptions, including those that were undone.
func (r Reader) Redemptions(q Query) (list []Redemption, next string, err error) {
	next, err = r.page(timeRows, q, func(l *ledger, key, value []byte) bool {
		if q.Label != "" && string(value[8:]) != q.Label {
			return false
		}
		at, reference := decodeID(key, prefixSize+8)
		item := Redemption{&pb.Redemption{}, r.codeAt(at), reference, binary.BigEndian.Uint64(value), string(value[8:])}
		l.read(at.redemptionKey(reference), item.Redemption)
		list = append(list, item)
		return true
	})
	return list, next, err
}

// codeAt returns the text of a code, or "" if its length was added after the Reader was created.
func (r Reader) codeAt(id codeID) string {
	for _, length := range r.lengths {
		if length.ID == id.length && id.pos < length.Perm.Size() {
			return string(length.Perm.AppendKey(nil, id.pos))
		}
	}
	return ""
}
