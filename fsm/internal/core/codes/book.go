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

// source is a state that can be read: a batch, the draft of a restore, or a view. It keeps its own errors.
type source interface {
	Get(t store.Table, key []byte) ([]byte, bool)
	Floor(t store.Table, prefix, key []byte) (k, value []byte, ok bool)
}

// book reads and changes the rows, and keeps the counts right. It decides nothing. The rows with counts stay in memory
// until flush, so that an entry writes each of them once.
type book struct {
	rows     source
	put, add func(key, value []byte) // add is put for a new row
	err      error                   // the first one

	open    map[countedID]*openRow
	changed []*openRow // in the order of their first change, which is the same on all replicas
	known   knownRuns
	scratch []byte
}

// countedID names a row that has counts, without the allocation of its key.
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
		return binary.BigEndian.AppendUint64(head(takeRows, id.space), id.take)
	}
	return append(head(id.kind, id.space), id.label...)
}

type openRow struct {
	key     []byte
	row     proto.Message
	changed bool
}

func (b *book) note(err error) {
	if err != nil && b.err == nil {
		b.err = fmt.Errorf("table %s: %w", store.Codes, err)
	}
}

// read decodes a row, and reports whether it exists.
func (b *book) read(key []byte, row proto.Message) bool {
	value, ok := b.rows.Get(store.Codes, key)
	if ok {
		b.note(proto.Unmarshal(value, row))
	}
	return ok
}

// encode returns a value that is valid until the next call.
func (b *book) encode(row proto.Message) []byte {
	var err error
	b.scratch, err = schema.Append(b.scratch[:0], row)
	b.note(err)
	return b.scratch
}

// counted returns a row that has counts. An absent one is empty. If change is set, flush writes it.
func counted[T any, M interface {
	*T
	proto.Message
}](b *book, id countedID, change bool) M {
	o := b.open[id]
	if o == nil {
		o = &openRow{key: id.key(), row: M(new(T))}
		b.read(o.key, o.row)
		if b.open == nil {
			b.open = map[countedID]*openRow{}
		}
		b.open[id] = o
	}
	if change && !o.changed {
		o.changed, b.changed = true, append(b.changed, o)
	}
	return o.row.(M)
}

func (b *book) flush() {
	for _, o := range b.changed {
		b.put(o.key, b.encode(o.row))
	}
	b.open, b.changed = nil, nil
}

func (b *book) space(id uint32, change bool) *pb.CodeSpace {
	return counted[pb.CodeSpace](b, countedID{kind: spaceRows, space: id}, change)
}

// take returns nil if there is no such take.
func (b *book) take(space uint32, id uint64) *pb.Take {
	if take := counted[pb.Take](b, takeID(space, id), false); take.Id != 0 {
		return take
	}
	return nil
}

// runBefore returns the last run that starts at or before a place, or an empty one.
func (b *book) runBefore(p place) run {
	key, value, ok := b.rows.Floor(store.Codes, p.runPrefix(), p.key(runRows))
	if !ok {
		return run{}
	}
	row := &pb.CodeRun{}
	b.note(proto.Unmarshal(value, row))
	start, _ := placeAt(key, headSize)
	return run{length: p.length, Run: keyspace.Run{From: start.pos, To: row.To}, take: row.Take}
}

// count changes the counts of a take, of its label and of its key space.
func (b *book) count(space uint32, take *pb.Take, change func(*pb.CodeCounts)) {
	all := b.space(space, true)
	counted[pb.Take](b, takeID(space, take.Id), true)
	if all.Counts == nil {
		all.Counts = &pb.CodeCounts{}
	}
	if take.Counts == nil {
		take.Counts = &pb.CodeCounts{}
	}
	change(all.Counts)
	change(take.Counts)
	change(counted[pb.CodeCounts](b, countedID{kind: labelRows, space: space, label: take.Label}, true))
}

// addTake adds a take with these terms, of whose codes none is redeemed or revoked.
func (b *book) addTake(space uint32, terms *pb.Take, issued uint64) *pb.Take {
	take := counted[pb.Take](b, takeID(space, terms.Id), true)
	take.Id, take.Owner, take.Label, take.Uses = terms.Id, terms.Owner, terms.Label, terms.Uses
	take.CreatedAt, take.ExpiresAt = terms.CreatedAt, terms.ExpiresAt
	b.count(space, take, func(c *pb.CodeCounts) { c.Issued += issued })
	all := b.space(space, true)
	all.LastTake = max(all.LastTake, take.Id)
	return take
}

func (b *book) addRun(first place, row *pb.CodeRun) { b.put(first.key(runRows), b.encode(row)) }

// revokeTake reports whether the take was valid.
func (b *book) revokeTake(space uint32, take *pb.Take, at int64) bool {
	if take.RevokedAt != 0 {
		return false
	}
	rest := take.Counts.GetIssued() - take.Counts.GetRevoked()
	b.count(space, take, func(c *pb.CodeCounts) { c.Revoked += rest })
	take.RevokedAt = at
	return true
}

// issuedCode is a code of a take.
type issuedCode struct {
	place
	run    run
	take   *pb.Take
	use    *pb.CodeUse
	hasRow bool // if not, it has no redemptions either
}

// code returns nil if no take has issued the position.
func (b *book) code(p place) *issuedCode {
	in, ok := b.known.find(p)
	if !ok {
		if in = b.runBefore(p); !in.has(p) {
			return nil
		}
		b.known.add(in)
	}
	take := b.take(p.space, in.take)
	if take == nil {
		return nil
	}
	c := &issuedCode{place: p, run: in, take: take, use: &pb.CodeUse{}}
	c.hasRow = in.mayHaveRow(p.pos) && b.read(p.key(useRows), c.use)
	return c
}

// redemption returns nil if the reference has neither redeemed the code nor been undone.
func (b *book) redemption(c *issuedCode, reference string) *pb.Redemption {
	if !c.hasRow {
		return nil
	}
	if r := (&pb.Redemption{}); b.read(c.redemptionKey(reference), r) {
		return r
	}
	return nil
}

func (b *book) putUse(c *issuedCode) {
	if c.hasRow {
		b.put(c.key(useRows), b.encode(c.use))
	} else {
		b.add(c.key(useRows), b.encode(c.use))
	}
	c.hasRow = true
	c.run.touch(c.pos)
}

// redeem adds the redemption of a new reference.
func (b *book) redeem(c *issuedCode, reference string, r *pb.Redemption) {
	c.use.Redemptions++
	b.count(c.space, c.take, func(n *pb.CodeCounts) {
		if n.Redemptions++; c.use.Redemptions == c.take.Uses {
			n.Redeemed++
		}
	})
	b.putUse(c)
	b.add(c.redemptionKey(reference), b.encode(r))
	b.add(c.timeKey(r.Time, reference), append(binary.BigEndian.AppendUint64(b.scratch[:0], c.take.Id), c.take.Label...))
}

// undo marks a reference as undone. r is its row, which must not be undone yet, or nil.
func (b *book) undo(c *issuedCode, reference string, r *pb.Redemption, at int64) {
	if r != nil {
		b.count(c.space, c.take, func(n *pb.CodeCounts) {
			if n.Redemptions--; c.use.Redemptions == c.take.Uses {
				n.Redeemed--
			}
		})
		c.use.Redemptions--
	}
	r = cmp.Or(r, &pb.Redemption{})
	r.UndoneAt = at
	b.putUse(c)
	b.put(c.redemptionKey(reference), b.encode(r))
}

// revoke reports whether the code was not revoked yet.
func (b *book) revoke(c *issuedCode) bool {
	if c.use.Revoked || c.take.RevokedAt != 0 {
		return false
	}
	c.use.Revoked = true
	b.count(c.space, c.take, func(n *pb.CodeCounts) { n.Revoked++ })
	b.putUse(c)
	return true
}

// lostTakes is how many ids of takes a key space skips when entries were lost. Ids follow the time, so this only
// matters if a wrong clock has moved them ahead.
const lostTakes = 1_000_000

// suspend makes a key space refuse new redemptions.
func (b *book) suspend(space uint32) {
	all := b.space(space, true)
	all.RedemptionsLost = true
	all.LastTake += lostTakes
}
