package refmodel

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	restoreMargin = 100_000
	adoptMargin   = 10_000_000
	marginShare   = 100
	stagedKept    = 10 * minute
)

// Staged is a backup that is staged in parts.
type Staged struct {
	Row  *pb.Staged
	Data []byte
}

func (m *Model) stageBackup(op *pb.StageBackup) *pb.Result {
	if op.Restore == "" || len(op.Data) == 0 {
		return code(pb.Code_INVALID)
	}
	if op.Part == 0 && !op.Job {
		m.endJob(nil, pb.RestoreJob_SUPERSEDED)
		m.Staged = &Staged{Row: &pb.Staged{Restore: op.Restore}}
	}
	if m.Staged == nil || m.Staged.Row.Restore != op.Restore || m.Staged.Row.Parts != op.Part || m.allStaged() {
		return code(pb.Code_NOT_STAGED)
	}

	m.Staged.Data = append(m.Staged.Data, op.Data...)
	m.Staged.Row.Parts, m.Staged.Row.Time = op.Part+1, m.State.Clock
	return &pb.Result{Count: op.Part + 1}
}

func (m *Model) sweepStaged() {
	if m.Staged != nil && m.Job() == nil && m.State.Clock-m.Staged.Row.Time > stagedKept {
		m.Staged = nil
	}
}

// backup is the contents of a backup file.
type backup struct {
	header *pb.BackupHeader
	*Model // only Spaces, Links, Visits, Domains, Codes and the journal are set
}

// readBackup reads a file in the format that package backup describes, or returns nil if it is
// damaged. It assumes that the rows of an undamaged file are consistent.
func readBackup(file []byte) *backup {
	if len(file) < 16+2*sha256.Size {
		return nil
	}

	body, sum := file[:len(file)-sha256.Size], file[len(file)-sha256.Size:]
	if sha256.Sum256(body) != [sha256.Size]byte(sum) {
		return nil
	}

	rows := body[16+binary.BigEndian.Uint32(body[12:]):]
	b := &backup{header: &pb.BackupHeader{}, Model: New()}
	if proto.Unmarshal(body[16:len(body)-len(rows)], b.header) != nil {
		return nil
	}

	stream, err := store.NewStreamReader(bytes.NewReader(rows[sha256.Size:]))
	if err != nil {
		return nil
	}

	tables := tables{}
	for {
		t, key, value, err := stream.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil
		}
		tables[t] = append(tables[t], [2][]byte{bytes.Clone(key), bytes.Clone(value)})
	}

	b.State.Links = b.header.Links
	l := loader{b.Model, tables}
	if l.spaces() != nil ||
		l.used() != nil ||
		l.exclusions() != nil ||
		l.codes() != nil ||
		l.links() != nil ||
		l.visits() != nil ||
		l.timelines() != nil ||
		l.visitJournal() != nil ||
		l.domains() != nil {
		return nil
	}

	return b
}

// tables implements Rows in memory with keys and values.
type tables map[store.Table][][2][]byte

func (t tables) Scan(table store.Table, _, _ []byte, fn func(key, value []byte) bool) error {
	for _, row := range t[table] {
		if !fn(row[0], row[1]) {
			break
		}
	}
	return nil
}

// restoreBackup returns the result of a restore, and sets m.restored to a function that
// completes it.
func (m *Model) restoreBackup(op *pb.RestoreBackup) *pb.Result {
	switch {
	case !m.alone:
		return code(pb.Code_INVALID)
	case op.Term != m.term:
		return code(pb.Code_NOT_STOPPED)
	case m.Staged == nil ||
		m.Staged.Row.Restore != op.Restore ||
		m.Staged.Row.Parts != op.Parts, m.Job() != nil && !m.allStaged():
		return code(pb.Code_NOT_STAGED)
	}

	r := m.restoreStaged(op)
	if r.Code == pb.Code_OK {
		m.endJob(r.Restored, pb.RestoreJob_NONE)
	} else {
		m.endJob(nil, pb.RestoreJob_REFUSED)
	}
	return r
}

func (m *Model) restoreStaged(op *pb.RestoreBackup) *pb.Result {
	b := readBackup(m.Staged.Data)
	m.Staged = nil
	if b == nil {
		return code(pb.Code_INVALID)
	}
	if b.header.Version > max(m.State.Version, 1) {
		return code(pb.Code_RESTORE_REFUSED)
	}

	spaces, above, adopts := slices.Clone(m.Spaces), margin{restoreMargin, marginShare, false}, !m.hasSpaces(b)
	ahead := !adopts && m.isAhead(b.header)
	merges := adopts && m.since(13) && !m.pristine() && m.continues(b)
	if merges {
		adopts, ahead = false, true
		for _, s := range b.Spaces[min(len(spaces), len(b.Spaces)):] {
			s.Row.ClaimFrom = claimStart(s.Row)
			spaces = append(spaces, s)
		}
	}

	if ahead {
		if !eachHasFloor(b.Spaces, op) {
			return code(pb.Code_RESTORE_REFUSED)
		}
		above = margin{adoptMargin, widened(true), op.Jumps}
	}

	if adopts {
		if !eachHasFloor(b.Spaces, op) || !m.pristine() {
			return code(pb.Code_RESTORE_REFUSED)
		}
		spaces, above = slices.Clone(b.Spaces), margin{adoptMargin, widened(op.Grow), op.Jumps}
	}

	for _, f := range op.Floors {
		if !slices.ContainsFunc(spaces, func(s *Space) bool { return s.Row.Name == f.Keyspace }) {
			return code(pb.Code_RESTORE_REFUSED)
		}
	}

	told := &pb.Restored{Adopted: adopts || b.header.ClusterId != m.State.ClusterId}
	nextID := max(m.State.NextKeyspace, b.header.NextKeyspace)
	var next []*Space
	for i := 0; i < len(spaces); i++ {
		s := spaces[i]
		theirs := b.spaceOf(uint64(s.Row.Id))
		var from, fromNext uint64 // where the other side of a merge was in this length and in the next
		if merges {
			from, fromNext = b.reached(s, spaces)
		}
		if theirs == nil {
			theirs = newSpace(&pb.Keyspace{ClaimFrom: "all"}, s.Perm)
		}

		if !adopts && s != theirs { // the restore may still be refused, so work on a copy
			own := *s
			s = &own
			s.Row = proto.CloneOf(s.Row)
			s.Row.NextBurned = max(s.Row.NextBurned, theirs.Row.NextBurned)
			spaces[i] = s
		}

		s.Row.FloorAliases = max(s.Row.FloorAliases, theirs.Row.FloorAliases, m.aliasesAhead(theirs.Row))
		size, known := s.Perm.Size(), max(s.Row.HighWaterMark, theirs.Row.HighWaterMark)
		if merges && s == theirs && m.Space(s.Row.Name) != nil {
			known = max(known, s.inherit((&Model{Spaces: spaces[:i]}).Space(s.Row.Name)))
		}

		reached := size
		mark, g, auto := known, above, op.AutoFloor && !named(s, op.Floors)
		if auto {
			g = margin{autoMargin, widened(true), op.Jumps}
		}

		lengths := (&Model{Spaces: spaces}).Lengths(s.Row.Name)
		if lengths[len(lengths)-1] == s {
			if adopts || ahead || auto {
				mark = max(s.Row.HighWaterMark+m.aliasesAhead(s.Row), theirs.Row.HighWaterMark+m.aliasesAhead(theirs.Row))
			}

			if merges {
				mark = from + m.aliasesAhead(theirs.Row)
			} else {
				from = known
			}

			reached = max(mark+g.of(size), s.mark(lengths, floorOf(s, op.Floor, op.Floors), op.Jumps))
			reached = aboveExclusions(reached, from, size, max(m.excluded.count(s), b.excluded.count(s)))
			mark = max(reached, known)
			grown, _ := nextOf(s, spaces)
			grows := mark >= size && op.Grow && grown != nil
			if m.since(3) && named(s, op.Floors) {
				if beyondAll(floorOf(s, op.Floor, op.Floors), lengths, spaces) {
					return code(pb.Code_RESTORE_REFUSED)
				}
			} else if over := s.floor(lengths, floorOf(s, op.Floor, op.Floors)); (over > size && !(grows && named(s, op.Floors))) ||
				over == size && !named(s, op.Floors) {
				return code(pb.Code_RESTORE_REFUSED)
			}

			if grows {
				grown.Row.Id, grown.Row.CreatedAt = nextID, m.State.Clock
				m.begin(grown, s.Row.NextBurned)
				nextID++
				spaces = append(spaces, grown)
			} else if merges {
				own := s.Row.NextBurned
				s.Row.NextBurned = fromNext
				s.burnNext(reached, g)
				s.Row.NextBurned = max(s.Row.NextBurned, own)
			} else if m.since(3) {
				s.burnNext(mark, g)
			}

			mark = min(mark, size)
		}

		burnt := m.burn(s, theirs, mark)
		if m.since(12) && !adopts && !ahead {
			burnt.holdLeases(s)
		}

		trusted := !adopts &&
			!ahead &&
			!auto &&
			floorOf(s, op.Floor, op.Floors) == 0 &&
			theirs.Row.LeasedTo <= s.Row.LeasedTo
		if m.Job() != nil &&
			op.Jumps &&
			trusted &&
			(burnt.Row.ClaimFrom == "" || (&Model{Spaces: spaces}).Space(s.Row.Name) == s) {
			burnt.spare(s, theirs)
		}

		if m.Job() != nil && op.Jumps && merges && s != theirs && (&Model{Spaces: spaces}).Space(s.Row.Name) == s {
			above := *s
			above.skipped = slices.DeleteFunc(slices.Clone(s.skipped), func(pos uint64) bool { return pos < reached })
			burnt.spare(&above, theirs)
		}

		next = append(next, burnt)
		firstNew := mark
		if merges && len(burnt.skipped) > 0 {
			firstNew = slices.Min(burnt.skipped)
		}

		told.Keyspaces = append(told.Keyspaces, &pb.RestoredKeyspace{
			Name:          s.Row.Name,
			Burned:        burnt.Row.Used - theirs.Row.Used,
			HighWaterMark: firstNew,
			Margin:        mark - known,
			Left:          size - mark + burnt.Row.Skipped,
			Length:        lengthTold(s, op.Grow),
		})
	}

	links, lost := m.mergeLinks(b)
	told.Links, told.LinksLost = b.header.Links, lost
	m.restored = func() {
		m.tallyRestore(next, b, adopts)
		m.excluded = m.mergeExclusions(b)
		m.Spaces = next
		m.Links = links
		m.Visits = b.Visits
		m.State.Links = b.header.Links
		m.restoreJournal(b)
		m.restoreCodes(b, adopts, ahead)
		m.Domains, m.State.DomainLinks = m.mergeDomains(b), b.header.DomainLinks
		m.State.ExpiredKept = max(m.State.ExpiredKept, b.header.ExpiredKept)
		if m.State.Version < 3 {
			m.State.Clock = max(m.State.Clock, b.header.Clock)
		}

		m.State.NextLease = max(m.State.NextLease, b.header.NextLease)
		m.State.NextKeyspace = nextID
		for _, id := range b.header.Barred {
			if m.Nodes[id] == nil {
				m.Nodes[id] = &pb.Node{Id: id, Removed: true, Barred: true}
			}
		}

		m.dropUndone(b, adopts, ahead)
		lostBefore := losses(m.State.Recoveries).Count
		if adopts || ahead {
			m.noteRecovery(b.header.Recoveries, op.Jumps, op.AutoFloor)
		}
		if merges {
			losses(m.State.Recoveries).Count = max(lostBefore, losses(b.header.Recoveries).Count+1)
		}

		m.State.IdempotencyRecords = uint64(len(m.Records))
		if m.State.Version >= 2 {
			m.State.UrlsIndexed, m.State.IndexUrlsFrom = b.header.UrlsIndexed || b.header.Version < 2, b.header.IndexUrlsFrom
		}
	}

	return &pb.Result{Restored: told}
}

func eachHasFloor(spaces []*Space, op *pb.RestoreBackup) bool {
	for _, s := range spaces {
		if op.Floor == 0 && !op.AutoFloor && !named(s, op.Floors) {
			return false
		}
	}
	return true
}

func named(s *Space, floors []*pb.Floor) bool {
	return slices.ContainsFunc(floors, func(f *pb.Floor) bool { return f.Keyspace == s.Row.Name })
}

// floorOf returns the floor that is named for the key space, or else the one for all.
func floorOf(s *Space, floor uint64, floors []*pb.Floor) uint64 {
	for _, f := range slices.Backward(floors) {
		if f.Keyspace == s.Row.Name {
			floor = f.Position
		}
	}
	return floor
}

func (m *Model) hasSpaces(b *backup) bool {
	if b.header.ClusterId != m.State.ClusterId {
		return false
	}
	for _, theirs := range b.Spaces {
		ours := m.spaceOf(uint64(theirs.Row.Id))
		if ours == nil || !sameKeys(ours.Row, theirs.Row) {
			return false
		}
	}
	return true
}

func sameKeys(a, b *pb.Keyspace) bool {
	return a.Id == b.Id &&
		a.Name == b.Name &&
		a.Redeemable == b.Redeemable &&
		a.Standalone == b.Standalone &&
		described(a) == described(b) &&
		bytes.Equal(a.PermutationKey, b.PermutationKey)
}

// continues reports whether the key spaces of one side are the first ones of the other side.
func (m *Model) continues(b *backup) bool {
	shared := min(len(m.Spaces), len(b.Spaces))
	return shared > 0 && slices.EqualFunc(m.Spaces[:shared], b.Spaces[:shared], func(ours, theirs *Space) bool {
		return sameKeys(ours.Row, theirs.Row) && slices.Equal(ours.Row.Blocklist, theirs.Row.Blocklist)
	})
}

// inherit gives a length of the backup the settings of the one before it. It returns how many
// of its positions that one has burned in advance.
func (s *Space) inherit(previous *Space) (burned uint64) {
	s.Row.Grow = previous.Row.Grow
	s.Row.Restricted = previous.Row.Restricted
	s.Row.RequireReceipt = previous.Row.RequireReceipt
	s.Row.NextBurned = max(s.Row.NextBurned, minus(previous.Row.NextBurned, s.Perm.Size()))
	return min(previous.Row.NextBurned, s.Perm.Size())
}

// reached returns how many positions of a length, and of the one after it, the backup has
// generated or burned.
func (b *backup) reached(s *Space, spaces []*Space) (here, next uint64) {
	for _, length := range (&Model{Spaces: spaces}).Lengths(s.Row.Name) {
		if at := slices.IndexFunc(b.header.Keyspaces, func(row *pb.Keyspace) bool {
			return row.Id == length.Row.Id
		}); at >= 0 {
			here, next = b.header.Keyspaces[at].HighWaterMark, b.header.Keyspaces[at].NextBurned
		} else {
			here = min(next, length.Perm.Size())
			next -= here
		}
		if length == s {
			break
		}
	}
	return here, next
}

func (m *Model) pristine() bool {
	for _, s := range m.Spaces {
		if s.Row.Used > 0 && s.Row.Seal != pb.Keyspace_SEALED {
			return false
		}
	}
	return len(m.Links) == 0 && len(m.excluded) == 0
}

// burn returns the key space with all unused positions below mark burned.
func (m *Model) burn(s, theirs *Space, mark uint64) *Space {
	row := proto.CloneOf(s.Row)
	row.HighWaterMark, row.LeasedTo = mark, mark
	if row.Lost += row.Buffered; s == theirs { // terms of another cluster have no meaning here
		row.BufferTerm = 0
	}

	row.Unused = 0
	row.Used = 0
	row.Returned = 0
	row.Buffered = 0
	row.Skipped, row.JumpTerm = 0, 0
	if s != theirs && (row.ClaimFrom != "" || theirs.Row.ClaimFrom != "") {
		row.ClaimFrom = claimStart(row)
	}

	burnt := newSpace(row, s.Perm)
	burnt.unseal()
	for _, u := range theirs.rows[1:] { // the copies keep their indexes
		u = proto.CloneOf(u)
		if u.Purpose != pb.Purpose_ALIAS {
			u.Purpose = pb.Purpose_BLOCKED
		}
		burnt.rows = append(burnt.rows, u)
	}

	m.newRow(burnt, pb.Purpose_BLOCKED)
	blocked := uint32(len(burnt.rows) - 1)
	if job, row := m.Job(), burnt.rows[blocked]; job != nil {
		row.Node = job.Leader
		row.Term = job.Term
		row.Index = job.Index
		row.Time = job.Time
	}

	burnt.rowOf.grow(mark)
	theirs.rowOf.visit(0, s.Perm.Size(), func(from, to uint64, row uint32) { burnt.rowOf.fill(from, to, row) })
	burnt.rowOf.fill(0, mark, blocked)
	s.rowOf.visit(mark, s.Perm.Size(), func(from, to uint64, row uint32) { // keys whose links no longer exist
		u := proto.CloneOf(s.rows[row])
		u.Purpose = pb.Purpose_BLOCKED
		burnt.rows = append(burnt.rows, u)
		burnt.rowOf.fill(from, to, uint32(len(burnt.rows)-1))
	})

	burnt.first = mark
	row.Used = burnt.usedBelow(s.Perm.Size())
	return burnt
}

// mergeLinks returns the backup's links and tombstones for all others.
func (m *Model) mergeLinks(b *backup) (links map[string]*pb.Link, lost uint64) {
	links = map[string]*pb.Link{}
	for key, link := range m.Links {
		links[key] = link
		if live := b.Links[key] != nil && b.Links[key].DeletedAt == 0; link.DeletedAt == 0 && !live {
			links[key] = &pb.Link{CreatedAt: link.CreatedAt, DeletedAt: max(m.State.Clock, 1), Alias: link.Alias}
			if job := m.Job(); job != nil {
				links[key].DeletedAt = max(job.Time, link.CreatedAt, 1)
			}
			lost++
		}
	}

	for key, link := range b.Links {
		links[key] = link
	}
	return links, lost
}
