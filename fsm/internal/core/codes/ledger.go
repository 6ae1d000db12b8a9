package codes

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// source is a readable state: a batch, the draft of a restore, or a view. It records errors
// instead of returning them.
type source interface {
	Get(t store.Table, key []byte) ([]byte, bool)
	Floor(t store.Table, prefix, key []byte) (k, value []byte, ok bool)
}

// ledger reads and writes the rows, and keeps their counts consistent. The rules are in Table.
// Rows with counts stay in memory until flush, so that an entry writes each of them once.
type ledger struct {
	rows     source
	put, add func(key, value []byte) // add requires that the row does not exist
	err      error                   // the first error

	open    map[countedID]*openRow
	changed []*openRow // in the order of their first change, which is the same on all replicas
	runs    runCache
	scratch []byte
}

// countedID identifies a row that has counts. Unlike the row's key, it needs no allocation.
type countedID struct {
	kind  byte
	space uint32
	take  uint64
	label string
}

func takeID(space uint32, take uint64) countedID {
	return countedID{kind: takeRows, space: space, take: take}
}

func (id countedID) key() []byte {
	if id.kind == takeRows {
		return binary.BigEndian.AppendUint64(rowPrefix(takeRows, id.space), id.take)
	}
	return append(rowPrefix(id.kind, id.space), id.label...)
}

type openRow struct {
	key     []byte
	row     proto.Message
	changed bool
}

func (l *ledger) fail(err error) {
	if err != nil && l.err == nil {
		l.err = fmt.Errorf("table %s: %w", store.Codes, err)
	}
}

// read decodes a row, and reports whether it exists.
func (l *ledger) read(key []byte, row proto.Message) bool {
	value, ok := l.rows.Get(store.Codes, key)
	if ok {
		l.fail(proto.Unmarshal(value, row))
	}
	return ok
}

// encode returns a value that is valid until the next call.
func (l *ledger) encode(row proto.Message) []byte {
	var err error
	l.scratch, err = schema.Append(l.scratch[:0], row)
	l.fail(err)
	return l.scratch
}

// counted returns a row that has counts, or an empty one if it does not exist. If change is
// set, flush will write it.
func counted[T any, M interface {
	*T
	proto.Message
}](l *ledger, id countedID, change bool) M {
	o := l.open[id]
	if o == nil {
		o = &openRow{key: id.key(), row: M(new(T))}
		l.read(o.key, o.row)
		if l.open == nil {
			l.open = map[countedID]*openRow{}
		}
		l.open[id] = o
	}

	if change && !o.changed {
		o.changed, l.changed = true, append(l.changed, o)
	}
	return o.row.(M)
}

func (l *ledger) flush() {
	for _, o := range l.changed {
		l.put(o.key, l.encode(o.row))
	}
	l.open, l.changed = nil, nil
}

func (l *ledger) space(id uint32, change bool) *pb.CodeSpace {
	return counted[pb.CodeSpace](l, countedID{kind: spaceRows, space: id}, change)
}

// take returns nil if there is no such take.
func (l *ledger) take(space uint32, id uint64) *pb.Take {
	if take := counted[pb.Take](l, takeID(space, id), false); take.Id != 0 {
		return take
	}
	return nil
}

// runBefore returns the last run that starts at or before a code, or an empty run.
func (l *ledger) runBefore(id codeID) run {
	key, value, ok := l.rows.Floor(store.Codes, id.runPrefix(), id.key(runRows))
	if !ok {
		return run{}
	}
	row := &pb.CodeRun{}
	l.fail(proto.Unmarshal(value, row))
	start, _ := decodeID(key, prefixSize)
	return run{length: id.length, Run: keyspace.Run{From: start.pos, To: row.To}, take: row.Take}
}

// count changes the counts of a take, of its label and of its key space.
func (l *ledger) count(space uint32, take *pb.Take, change func(*pb.CodeCounts)) {
	all := l.space(space, true)
	counted[pb.Take](l, takeID(space, take.Id), true)
	if all.Counts == nil {
		all.Counts = &pb.CodeCounts{}
	}
	if take.Counts == nil {
		take.Counts = &pb.CodeCounts{}
	}
	change(all.Counts)
	change(take.Counts)
	change(counted[pb.CodeCounts](l, countedID{kind: labelRows, space: space, label: take.Label}, true))
}

// addTake adds a take with these terms. None of its codes is redeemed or revoked yet.
func (l *ledger) addTake(space uint32, terms *pb.Take, issued uint64) *pb.Take {
	take := counted[pb.Take](l, takeID(space, terms.Id), true)
	take.Id = terms.Id
	take.Owner = terms.Owner
	take.Label = terms.Label
	take.Uses = terms.Uses
	take.CreatedAt, take.ExpiresAt = terms.CreatedAt, terms.ExpiresAt
	l.count(space, take, func(c *pb.CodeCounts) { c.Issued += issued })
	all := l.space(space, true)
	all.LastTake = max(all.LastTake, take.Id)
	return take
}

func (l *ledger) addRun(first codeID, row *pb.CodeRun) { l.put(first.key(runRows), l.encode(row)) }

// revokeTake revokes a take. It returns false if the take was revoked already.
func (l *ledger) revokeTake(space uint32, take *pb.Take, at int64) bool {
	if take.RevokedAt != 0 {
		return false
	}
	rest := take.Counts.GetIssued() - take.Counts.GetRevoked()
	l.count(space, take, func(c *pb.CodeCounts) { c.Revoked += rest })
	take.RevokedAt = at
	return true
}

// issuedCode is a code of a take.
type issuedCode struct {
	codeID
	run    run
	take   *pb.Take
	use    *pb.CodeUse
	hasRow bool // whether use is stored; a code without that row has no redemptions
}

// code returns the code with this id, or nil if it was not issued.
func (l *ledger) code(id codeID) *issuedCode {
	in, ok := l.runs.find(id)
	if !ok {
		if in = l.runBefore(id); !in.has(id) {
			return nil
		}
		l.runs.add(in)
	}

	take := l.take(id.space, in.take)
	if take == nil {
		return nil
	}

	c := &issuedCode{codeID: id, run: in, take: take, use: &pb.CodeUse{}}
	c.hasRow = in.mayHaveRow(id.pos) && l.read(id.key(useRows), c.use)
	return c
}

// redemption returns the row of a reference, or nil if the reference has neither redeemed the
// code nor been undone.
func (l *ledger) redemption(c *issuedCode, reference string) *pb.Redemption {
	if !c.hasRow {
		return nil
	}
	if r := (&pb.Redemption{}); l.read(c.redemptionKey(reference), r) {
		return r
	}
	return nil
}

func (l *ledger) putUse(c *issuedCode) {
	if c.hasRow {
		l.put(c.key(useRows), l.encode(c.use))
	} else {
		l.add(c.key(useRows), l.encode(c.use))
	}
	c.hasRow = true
	c.run.touch(c.pos)
}

// redeem adds the redemption of a new reference.
func (l *ledger) redeem(c *issuedCode, reference string, r *pb.Redemption) {
	c.use.Redemptions++
	l.count(c.space, c.take, func(n *pb.CodeCounts) {
		if n.Redemptions++; c.use.Redemptions == c.take.Uses {
			n.Redeemed++
		}
	})
	l.putUse(c)
	l.add(c.redemptionKey(reference), l.encode(r))
	l.add(c.timeKey(r.Time, reference), append(binary.BigEndian.AppendUint64(l.scratch[:0], c.take.Id), c.take.Label...))
}

// undo marks a reference as undone. r is its redemption, which must not be undone yet, or nil
// if it has none.
func (l *ledger) undo(c *issuedCode, reference string, r *pb.Redemption, at int64) {
	if r != nil {
		l.count(c.space, c.take, func(n *pb.CodeCounts) {
			if n.Redemptions--; c.use.Redemptions == c.take.Uses {
				n.Redeemed--
			}
		})
		c.use.Redemptions--
	}
	r = cmp.Or(r, &pb.Redemption{})
	r.UndoneAt = at
	l.putUse(c)
	l.put(c.redemptionKey(reference), l.encode(r))
}

// revoke revokes a code. It returns false if the code or its take was revoked already.
func (l *ledger) revoke(c *issuedCode) bool {
	if c.use.Revoked || c.take.RevokedAt != 0 {
		return false
	}
	c.use.Revoked = true
	l.count(c.space, c.take, func(n *pb.CodeCounts) { n.Revoked++ })
	l.putUse(c)
	return true
}

// skippedTakeIDs is the number of ids that a key space skips after log entries were lost. Ids
// are timestamps, so this only matters if a wrong clock has moved them ahead.
const skippedTakeIDs = 1_000_000

// suspend makes a key space refuse new redemptions.
func (l *ledger) suspend(space uint32) {
	all := l.space(space, true)
	all.RedemptionsLost = true
	all.LastTake += skippedTakeIDs
}
