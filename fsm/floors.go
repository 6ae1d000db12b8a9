package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Floors are positions below which no key is issued after a restore or a recovery, because keys may have been
// issued there that this cluster does not know of.
type Floors struct {
	Others uint64 // for key spaces without a floor of their own; 0 if unset
	Named  []*pb.Floor
	// Auto replaces Others. It assumes that at most a billion keys were issued, or a tenth of a smaller key space.
	Auto bool
}

// Set adds a floor in text form: auto, POSITION, or NAME=POSITION for one key space.
func (f *Floors) Set(text string) error {
	if text == "auto" {
		if f.Auto || f.Others != 0 {
			return fmt.Errorf("floor %q: a floor for all key spaces was already given", text)
		}
		f.Auto = true
		return nil
	}
	name, number, named := strings.Cut(text, "=")
	if !named {
		number = text
	}
	pos, err := strconv.ParseUint(number, 10, 64)
	switch at, twice := slices.BinarySearchFunc(f.Named, name, func(n *pb.Floor, name string) int { return cmp.Compare(n.Keyspace, name) }); {
	case err != nil || pos == 0 || named && name == "":
		return fmt.Errorf("floor %.100q: want auto, a position above 0, or NAME=POSITION for one key space", text)
	case !named && (f.Others != 0 || f.Auto), named && twice:
		return fmt.Errorf("floor %.100q: it was already given", text)
	case named:
		f.Named = slices.Insert(f.Named, at, &pb.Floor{Keyspace: name, Position: pos})
	default:
		f.Others = pos
	}
	return nil
}

// String returns the floors in the form that Set accepts.
func (f *Floors) String() string {
	var texts []string
	if f.Auto {
		texts = append(texts, "auto")
	}
	if f.Others != 0 {
		texts = append(texts, strconv.FormatUint(f.Others, 10))
	}
	for _, n := range f.Named {
		texts = append(texts, fmt.Sprintf("%s=%d", n.Keyspace, n.Position))
	}
	return strings.Join(texts, " ")
}

// Of returns the floor of a key space, and whether the key space is named.
func (f Floors) Of(space string) (floor uint64, named bool) {
	for _, n := range f.Named {
		if n.Keyspace == space {
			return n.Position, true
		}
	}
	return f.Others, false
}

// isAuto reports whether the floor of a key space is automatic.
func (f Floors) isAuto(space string) bool {
	_, named := f.Of(space)
	return f.Auto && !named
}

// missing returns a key space without a floor, or nil if each has one.
func (f Floors) missing(rows []*pb.Keyspace) *pb.Keyspace {
	for _, row := range rows {
		if floor, named := f.Of(row.Name); floor == 0 && !named && !f.Auto {
			return row
		}
	}
	return nil
}

// unknown returns a name that none of the key spaces has. A misspelled name would leave the intended
// key space without its floor.
func (f Floors) unknown(rows []*pb.Keyspace) string {
	known := map[string]bool{}
	for _, row := range rows {
		known[row.Name] = true
	}
	for _, n := range f.Named {
		if !known[n.Keyspace] {
			return n.Keyspace
		}
	}
	return ""
}

// refuseExhausting refuses a floor that leaves no keys in a key space, unless the floor names it
// and burns exactly all of it.
func (f Floors) refuseExhausting(space string, size uint64) *pb.Result {
	floor, named := f.Of(space)
	if floor < size || named && floor == size {
		return nil
	}
	return refuse(pb.Code_RESTORE_REFUSED, "the floor %d leaves nothing of key space %q, which has %d positions", floor, space, size)
}

// refuseUnreachable refuses a floor that is higher than a named key space can reach at any length: it is a
// mistake and would burn all keys. last is the row of the key space's last length.
func (f Floors) refuseUnreachable(last *pb.Keyspace, all []*pb.Keyspace) *pb.Result {
	floor, _ := f.Of(last.Name)
	before, _ := placeOf(last, all)
	reach, longest, grow := before+spaceOf(last).Size(), last, true
	for floor > reach {
		may := proto.CloneOf(longest)
		may.Grow = &grow // growth may have been allowed elsewhere
		next, refused := nextLength(may, all)
		if refused != nil {
			return refuse(pb.Code_RESTORE_REFUSED, "the floor %d is above all %d positions that key space %q can have, at any length", floor, reach, last.Name)
		}
		reach, longest = reach+spaceOf(next).Size(), next
	}
	return nil
}

// Fit returns an error if a floor does not fit the key spaces: it names an unknown one,
// or leaves no keys in one.
func (f Floors) Fit(rows []*pb.Keyspace) error {
	if name := f.unknown(rows); name != "" {
		return ResultError(noSuchFloor(name))
	}
	return f.fit(rows, Version)
}

// fit is Fit without the check of names, for a cluster that uses the given version of the command set.
func (f Floors) fit(rows []*pb.Keyspace, version uint32) error {
	for _, row := range rows {
		before, last := placeOf(row, rows)
		_, named := f.Of(row.Name)
		if last && named && version >= 3 {
			if refused := f.refuseUnreachable(row, rows); refused != nil {
				return ResultError(refused)
			}
			continue
		}
		if !last || named && Growth(row, rows) == nil {
			continue
		}
		size := before + spaceOf(row).Size()
		if refused := f.refuseExhausting(row.Name, size); refused != nil {
			if version >= 3 { // the key space may have grown since the backup
				floor, _ := f.Of(row.Name)
				refused.Detail += fmt.Sprintf("; if it has come so far, at any length, say so: --floor %s=%d", row.Name, floor)
			} else {
				refused.Detail += fmt.Sprintf("; give it one of its own, --floor %s=POSITION, up to %d, which burns all of it", row.Name, size)
			}
			return ResultError(refused)
		}
		if floor, _ := f.Of(row.Name); version >= 7 && floor > before && before+aboveJumps(floor-before, row) >= size && Growth(row, rows) != nil {
			return ResultError(refuse(pb.Code_RESTORE_REFUSED,
				"the floor %d, plus the positions that leaders may have skipped, leaves nothing of key space %q; if it has come so far, say so: --floor %s=%d",
				floor, row.Name, row.Name, floor))
		}
	}
	return nil
}

// refusal checks the floors for a backup after which keys may have been issued that this cluster does not
// know of. It returns a refusal if a key space has no floor or a floor names an unknown key space, and nil
// otherwise.
func (f Floors) refusal(h *pb.BackupHeader, state *pb.ClusterState, ahead bool) *pb.Result {
	if name := f.unknown(h.Keyspaces); name != "" && !ahead { // if ahead, the key space may have been created after the backup
		return noSuchFloor(name)
	}
	missing := f.missing(h.Keyspaces)
	if missing == nil {
		return nil
	}
	text := fmt.Sprintf("it is of cluster %s at log index %d, this is cluster %s, and how many keys that one issued afterwards is unknown here; ", h.ClusterId, h.Index, state.ClusterId)
	if ahead {
		text = fmt.Sprintf("it was made at log index %d of a part of the log that this cluster has lost, and how many keys were issued afterwards is unknown here; ", h.Index)
	}
	if inUse(state) >= 7 {
		text += "use --floor auto, or name a floor, the number of positions then plus the keys issued since:"
	} else {
		text += "name a floor, the position that no key it may have issued lies above:"
	}
	for _, s := range h.Keyspaces {
		if before, last := placeOf(s, h.Keyspaces); last {
			text += fmt.Sprintf(" %q had generated %d positions then,", s.Name, before+s.HighWaterMark)
		}
	}
	text = fmt.Sprintf("%s and at least %d more are burned", text, adoptMargin)
	if len(f.Named) > 0 {
		text += fmt.Sprintf("; %q has none", missing.Name)
	}
	return refuse(pb.Code_RESTORE_REFUSED, "%s", text)
}

func noSuchFloor(name string) *pb.Result {
	return refuse(pb.Code_RESTORE_REFUSED, "a floor is named for key space %q, which there is not", name)
}
