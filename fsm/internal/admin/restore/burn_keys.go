package restore

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// burnedSpace describes the rows of a key space in used_keys.
type burnedSpace struct {
	burnLimit uint64 // all positions below this one are used
	gap       uint64 // end of the backup's last row below burnLimit; one burned row reaches from here to burnLimit
	used      uint64 // number of positions in the rows
}

// fillUsed writes the backup's rows of used_keys, and marks their positions as burned unless they are
// aliases.
func (f *filler) fillUsed(t store.Table) error {
	used := &pb.Used{}
	return f.eachBackupRow(t, func(key, value []byte) error {
		if err := proto.Unmarshal(value, used); err != nil {
			return err
		}
		if used.Purpose != pb.Purpose_ALIAS {
			used.Purpose = schema.PurposeBurned
		}
		return f.putRow(t, key, used)
	})
}

// burn marks keys of one tier (a key space's keys of one length) as used, so that they are not issued after the
// restore. It marks every position (key number) that the backup has not used and that lies below a limit,
// planned.row.HighWaterMark. The restore later frees some of these keys again; see spare.go.
//
// The new state's table used_keys already has the backup's rows, and burn fills the gaps between them. For example,
// if the backup has used the positions [0, 100) and [150, 200), and the limit is 1,000, burn adds rows for [100, 150)
// and [200, 1000).
func (e *edit) burn(planned *plannedSpace) {
	id, burnLimit := planned.row.Id, planned.row.HighWaterMark
	if e.burned[id] == nil {
		e.burned[id] = &burnedSpace{used: planned.backed}
	}

	s := e.burned[id]
	if burnLimit == s.burnLimit {
		return
	}

	burnUpTo := func(to uint64) {
		if to > s.gap {
			e.setUsed(schema.PositionKey(id, s.gap), e.now.burnedRow(to))
		}
	}

	e.rows.Scan(store.UsedKeys, schema.PositionKey(id, s.burnLimit), schema.PositionKey(id, burnLimit), func(key, value []byte) bool {
		if _, backed := e.base.Get(store.UsedKeys, key); backed {
			run := e.runOf(key, value)
			burnUpTo(run.From)
			s.gap = run.To
		} else {
			e.setUsed(key, nil)
		}
		return e.ok() && e.now.step()
	})

	burnUpTo(burnLimit)
	s.burnLimit = burnLimit
}

// followUsed merges a changed row of used_keys.
func (e *edit) followUsed(t store.Table, key []byte) {
	if e.holds {
		e.followRow(store.HeldKeys, key) // undoes holdLease; its read would invalidate value
	}
	value, ok := e.now.rows.Get(t, key)
	e.mergeUsed(key, value, ok)
	e.holdLease(key, value, ok)
}

// mergeUsed merges one of this cluster's rows of used_keys into the draft. Only rows above the burn limit
// matter: if the backup does not have such a row, mergeUsed adds it as burned.
func (e *edit) mergeUsed(key, value []byte, exists bool) {
	// A row of used_keys names its keys by number. If the restore replaces this cluster's key spaces with the
	// backup's, these numbers will stand for different keys, so drop the row. No issued key is forgotten that way:
	// such a restore succeeds only if a leader merely reserved the row's keys, and nobody received them.
	//
	// Older releases could restore without a job (no BeginRestore), and then kept the row. A node that replays such a
	// restore from the log must keep the row too, or its state would differ from that of the other nodes.
	if e.undone.adopted && e.now.job != nil {
		return
	}

	id := binary.BigEndian.Uint32(key)
	s := e.burned[id]
	if s == nil {
		e.note(fmt.Errorf("%w: used keys of key space %d, which does not exist", schema.ErrDamaged, id))
		return
	}
	if binary.BigEndian.Uint64(key[4:]) < s.burnLimit {
		return
	}
	if _, backed := e.base.Get(store.UsedKeys, key); backed {
		return
	}

	var row *pb.Used
	if exists {
		row = &pb.Used{}
		e.note(proto.Unmarshal(value, row))
		row.Purpose = schema.PurposeBurned
	}
	e.setUsed(key, row)
}

// setUsed writes a row of used_keys, or deletes it if row is nil.
func (e *edit) setUsed(key []byte, row *pb.Used) {
	s := e.burned[binary.BigEndian.Uint32(key)]
	if old, had := e.rows.Delete(store.UsedKeys, key); had {
		s.used -= e.runOf(key, old).Len()
	}
	if row != nil {
		s.used += row.To - binary.BigEndian.Uint64(key[4:])
		e.put(store.UsedKeys, key, row)
	}
}

func (e *edit) runOf(key, value []byte) keyspace.Run {
	row := &pb.Used{}
	e.note(proto.Unmarshal(value, row))
	return keyspace.Run{From: binary.BigEndian.Uint64(key[4:]), To: row.To}
}
