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

// A restore marks all free keys below a limit as used (it burns them), in case somebody has received them. This
// file decides which of these keys the restore spares, so that they can still be issued:
//
//   - Each new leader skips some keys before it starts to issue keys. When a cluster restores its own backup as a
//     job (with BeginRestore), these keys are spared, because the log shows that nobody ever received them.
//   - If the backup is from another cluster with the same key spaces (see related.go), that cluster may have issued
//     the keys that this cluster skipped. So a skipped key is spared only if it lies beyond all keys that the other
//     cluster may have issued, including a safety margin.
//   - A restore may suspend a small key space, which then issues no keys until an admin resumes it. If burning
//     would nearly use up that key space, some of its unused keys are spared (see disaster.Cap).
//
// The restore first burns the spared keys like all others. The log entry that completes the restore frees them
// again.

// maxSpared limits the runs that one restore frees, because writes wait meanwhile. Aliases
// split the skipped positions into runs. Further ones are burned.
const maxSpared = 8192

// maySpare reports whether the restore may leave skipped keys free, instead of marking them as used. Each new leader
// skips some keys before it starts to issue keys, and normally the log proves that nobody received the skipped keys.
// The arguments are the cluster's row and the backup's row for one key space and key length.
//
// But lost log entries or another cluster may have issued the skipped keys. So maySpare returns false at any sign of
// that. One sign is a backup that is newer than the log. Another is that the admin has set a floor, that is, asked to
// give up all keys below a position.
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

// sparedOf returns the first runs of positions that are skipped, unused and not below the given position. It returns
// none if the backup has used one of them, which then is of another history.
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
