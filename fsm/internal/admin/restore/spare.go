package restore

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A restore burns (marks as used) the free keys below the new high-water mark. It spares some of them, which
// means that they stay unused:
//
//   - A new leader skips some positions before it leases keys. If a restore job restores this cluster's own
//     backup, it spares the skipped keys, because the log shows that nobody ever had them.
//   - If the backup is from another cluster with the same key spaces (see related.go), the job spares only
//     the skipped keys above the safety margin.
//   - If the restore suspends a key space and would nearly use it up, it spares some of that key space's
//     unused keys (see disaster.Cap).
//
// The restore first burns the spared keys like all others, and the log entry that completes it frees them
// again.

// maxSpared limits the runs that one restore frees, because writes wait meanwhile. Aliases
// split the skipped positions into runs. Further ones are burned.
const maxSpared = 8192

// maySpare reports whether the restore may leave unused the keys that new leaders skipped in a tier (the keys
// of one length). The log shows that nobody got these keys. So the answer is yes, unless there is a sign that
// keys were issued outside this log: for example, the admin asks to burn all keys below a position (a floor),
// or the backup is newer than the log.
func (p *plan) maySpare(own, backed *pb.Keyspace) bool {
	floor, _ := p.floors.Of(own.Name)
	return p.now.job != nil &&
		p.jumps &&
		!p.ahead &&
		floor == 0 &&
		!p.floors.IsAuto(own.Name) &&
		backed.GetLeasedTo() <= own.LeasedTo
}

// findSpared chooses the runs of skipped positions that stay unused in each tier.
func (e *edit) findSpared() {
	room := maxSpared
	for i, s := range e.spaces {
		older := slices.ContainsFunc(e.spaces[i+1:], func(next *plannedSpace) bool {
			return next.row.Name == s.row.Name
		})
		s.spared = nil
		if s.keeps > 0 {
			s.spared = e.keptOf(s)
		} else if s.spares && (!older || s.row.ClaimFrom == "") { // only the last tier looks for aliases
			s.spared = e.sparedOf(s.row.Id, s.reached, room)
			room -= len(s.spared)
		}
	}
}

// keptOf returns the positions that a suspended key space keeps below its high-water mark: the lowest ones
// that neither the backup nor this cluster has used.
func (e *edit) keptOf(s *plannedSpace) (kept []keyspace.Run) {
	free := e.withoutUsed([]keyspace.Run{{To: s.row.HighWaterMark}}, e.base.Scan, s.row.Id)
	if !e.replacesSpaces() {
		free = e.withoutUsed(free, e.now.rows.Scan, s.row.Id)
	}

	missing := s.keeps
	for _, run := range free {
		if missing == 0 {
			break
		}
		run.To = run.From + min(run.Len(), missing)
		missing -= run.Len()
		kept = append(kept, run)
	}
	return kept
}

// withoutUsed returns the parts of the ascending runs that a tier's rows of used_keys do not cover. It modifies
// runs.
func (e *edit) withoutUsed(runs []keyspace.Run, scan schema.ScanFunc, id uint32) (free []keyspace.Run) {
	scan(store.UsedKeys, schema.SpaceKey(id), schema.SpaceKey(id+1), func(key, value []byte) bool {
		used := e.runOf(key, value)
		for len(runs) > 0 && runs[0].From < used.To {
			if runs[0].From < used.From {
				free = append(free, keyspace.Run{From: runs[0].From, To: min(runs[0].To, used.From)})
			}
			if runs[0].To > used.To {
				runs[0].From = used.To
			} else {
				runs = runs[1:]
			}
		}
		return len(runs) > 0
	})
	return append(free, runs...)
}

// sparedOf returns the first runs of positions that are skipped, unused and not below from. It
// returns none if the backup has used one of them, which then is of another history.
func (e *edit) sparedOf(id uint32, from uint64, most int) (spared []keyspace.Run) {
	e.now.rows.Scan(store.SkippedKeys, schema.SpaceKey(id), schema.SpaceKey(id+1), func(key, value []byte) bool {
		rest, _, _ := schema.UnusedRow(key, value, true)
		keep := func(to uint64) {
			if start := max(rest.From, from); start < to && len(spared) < most {
				spared = append(spared, keyspace.Run{From: start, To: to})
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
		if _, backed := e.base.Get(store.UsedKeys, key); backed || row.To < run.To {
			return nil
		}
	}
	return spared
}

// rowAt returns the draft's row of used_keys for a position below the burn limit.
func (e *edit) rowAt(id uint32, pos uint64) (key []byte, row *pb.Used) {
	key, value, _ := e.rows.Floor(store.UsedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	row = &pb.Used{}
	e.note(proto.Unmarshal(value, row))
	return key, row
}

// finishSpared writes the spared runs to unused_keys or skipped_keys.
func (e *edit) finishSpared(t store.Table) {
	for _, s := range e.spaces {
		for _, run := range s.spared {
			e.rows.Put(t, schema.PositionKey(s.row.Id, run.From), binary.BigEndian.AppendUint64(nil, run.To))
		}
	}
}

// unburnSpared cuts the spared runs out of the burned rows of used_keys.
func (e *edit) unburnSpared(store.Table) {
	for _, s := range e.spaces {
		id := s.row.Id
		var key []byte
		burnedRow := &pb.Used{} // the part of a row that follows the last run
		for _, run := range s.spared {
			if run.From >= burnedRow.To {
				key, burnedRow = e.rowAt(id, run.From)
				if !e.ok() {
					break
				}
			}

			e.rows.Delete(store.UsedKeys, key)
			if binary.BigEndian.Uint64(key[4:]) < run.From {
				before := proto.CloneOf(burnedRow)
				before.To = run.From
				e.put(store.UsedKeys, key, before)
			}

			key = schema.PositionKey(id, run.To)
			if run.To < burnedRow.To {
				e.put(store.UsedKeys, key, burnedRow)
			}
		}
	}
}
