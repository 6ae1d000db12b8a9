package fsm

import (
	"encoding/binary"
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// mergeUsed writes the table used_keys. It keeps the backup's rows, but blocks their positions unless they
// are aliases. It blocks all other positions below the high-water marks, and keeps this cluster's rows above
// them. Only the first run counts the used positions: the key space rows are written from that count, and the
// second run may be repeated if the disk is full.
func (r *restoration) mergeUsed() error {
	b := &blocker{r: r}
	err := r.merge(store.UsedKeys, func(row merged) error {
		used, value := &pb.Used{}, row.backup
		if value == nil {
			value = row.present
		}
		if err := proto.Unmarshal(value, used); err != nil {
			return err
		}
		run := keyspace.Run{From: binary.BigEndian.Uint64(row.key[4:]), To: used.To}
		if err := b.moveTo(binary.BigEndian.Uint32(row.key)); err != nil {
			return err
		}
		if row.backup == nil && run.From < b.space.row.HighWaterMark {
			return nil // the gap before the next row includes this run
		}
		if row.backup == nil || used.Purpose != pb.Purpose_ALIAS {
			used.Purpose = pb.Purpose_BLOCKED
		}
		return b.add(run, used)
	})
	if err != nil {
		return err
	}
	if err := b.finish(); err != nil {
		return err
	}
	for _, s := range r.spaces {
		s.report.Burned = s.row.Used - s.backed
	}
	r.counted = true
	return nil
}

// blocker writes rows of used_keys in order. It fills the gaps between them, up to the high-water mark, with
// rows of blocked positions.
type blocker struct {
	r     *restoration
	next  int            // index of the key space after space
	space *restoredSpace // nil before the first one
	from  uint64         // all positions below this one are written
}

// moveTo finishes the key spaces before the one with this id and continues with that one.
func (b *blocker) moveTo(id uint32) error {
	for b.space == nil || b.space.row.Id != id {
		if b.next == len(b.r.spaces) {
			return errNoSuchSpace(id)
		}
		if err := b.blockUpTo(math.MaxUint64); err != nil {
			return err
		}
		b.space, b.from = b.r.spaces[b.next], 0
		b.next++
	}
	return nil
}

func errNoSuchSpace(id uint32) error {
	return fmt.Errorf("%w: used keys of key space %d, which does not exist", ErrDamaged, id)
}

func (b *blocker) finish() error {
	for b.next < len(b.r.spaces) {
		if err := b.moveTo(b.r.spaces[b.next].row.Id); err != nil {
			return err
		}
	}
	return b.blockUpTo(math.MaxUint64)
}

// add blocks the gap before the run and writes the run's row.
func (b *blocker) add(run keyspace.Run, used *pb.Used) error {
	if err := b.blockUpTo(run.From); err != nil {
		return err
	}
	return b.put(run, used)
}

func (b *blocker) put(run keyspace.Run, used *pb.Used) error {
	b.from = run.To
	if !b.r.counted {
		b.space.row.Used += run.Len()
	}
	return b.r.putRow(store.UsedKeys, schema.PositionKey(b.space.row.Id, run.From), used)
}

func (b *blocker) blockUpTo(pos uint64) error {
	if b.space == nil {
		return nil
	}
	run := keyspace.Run{From: b.from, To: min(pos, b.space.row.HighWaterMark)}
	if run.Len() == 0 {
		return nil
	}
	blocked := b.r.m.blocked()
	blocked.To = run.To
	return b.put(run, blocked)
}
