package fsm

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A restore job of this cluster's own backup spares the keys that jumps have skipped: this log shows that nobody
// ever had them. The draft blocks them like all others, and the entry that completes the job frees them.

// maxSpared limits the runs that one restore frees, because writes wait meanwhile. Aliases split the skipped
// positions into runs. Further ones are burned.
const maxSpared = 8192

// maySpare reports whether nothing suggests that another history has issued keys of a length.
func (r *restoration) maySpare(own, backup *pb.Keyspace) bool {
	floor, _ := r.floors.Of(own.Name)
	return r.jumps && !r.ahead && floor == 0 && !r.floors.IsAuto(own.Name) && backup.GetLeasedTo() <= own.LeasedTo
}

// findSpared sets the runs that each length keeps.
func (e *draftEdit) findSpared(r *restoration) {
	room := maxSpared
	for i, s := range r.spaces {
		older := slices.ContainsFunc(r.spaces[i+1:], func(next *restoredSpace) bool { return next.row.Name == s.row.Name })
		if s.spared = nil; s.spares && (!older || s.row.ClaimFrom == "") { // only the last length looks for aliases
			s.spared = e.sparedOf(s.row.Id, room)
			room -= len(s.spared)
		}
	}
}

// sparedOf returns the first runs of positions that are skipped and unused. It returns none if the backup has
// used one of them, which then is of another history.
func (e *draftEdit) sparedOf(id uint32, most int) (spared []keyspace.Run) {
	e.now.rows.Scan(store.SkippedKeys, schema.SpaceKey(id), schema.SpaceKey(id+1), func(key, value []byte) bool {
		rest, _, _ := schema.UnusedRow(key, value, true)
		keep := func(to uint64) {
			if rest.From < to && len(spared) < most {
				spared = append(spared, keyspace.Run{From: rest.From, To: to})
			}
		}
		e.now.rows.Scan(store.UsedKeys, schema.PositionKey(id, rest.From), schema.PositionKey(id, rest.To), func(key, value []byte) bool {
			alias := e.runOf(key, value)
			keep(alias.From)
			rest.From = alias.To
			return len(spared) < most
		})
		keep(rest.To)
		return len(spared) < most
	})
	for _, run := range spared {
		key, row := e.rowAt(id, run.From)
		if _, backed := e.backup.Get(store.UsedKeys, key); backed || row.To < run.To {
			return nil
		}
	}
	return spared
}

// rowAt returns the draft's row of used_keys for a position below the mark.
func (e *draftEdit) rowAt(id uint32, pos uint64) (key []byte, row *pb.Used) {
	key, value, _ := e.rows.Floor(store.UsedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	row = &pb.Used{}
	e.note(proto.Unmarshal(value, row))
	return key, row
}

// freeSpared moves the spared runs out of the blocked rows. Afterwards the draft cannot be updated.
func (d *draft) freeSpared(r *restoration) error {
	e := &draftEdit{draft: d}
	for _, s := range r.spaces {
		id := s.row.Id
		var key []byte
		blocked := &pb.Used{} // the part of a row that follows the last run
		for _, run := range s.spared {
			if run.From >= blocked.To {
				if key, blocked = e.rowAt(id, run.From); !e.ok() {
					break
				}
			}
			if e.rows.Delete(store.UsedKeys, key); binary.BigEndian.Uint64(key[4:]) < run.From {
				before := proto.CloneOf(blocked)
				before.To = run.From
				e.put(store.UsedKeys, key, before)
			}
			if key = schema.PositionKey(id, run.To); run.To < blocked.To {
				e.put(store.UsedKeys, key, blocked)
			}
			for _, t := range []store.Table{store.UnusedKeys, store.SkippedKeys} {
				e.rows.Put(t, schema.PositionKey(id, run.From), binary.BigEndian.AppendUint64(nil, run.To))
			}
		}
	}
	e.note(d.rows.Err())
	return e.err
}
