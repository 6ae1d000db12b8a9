package linkfile

import (
	"fmt"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// successors holds the rows that follow an expired link. A table may have the alias sale for a past campaign,
// and further down for the current one. The first row would get the alias, and visitors would get a 410.
type successors struct {
	rows []*heldRow
	size int
	live map[uint64]*heldRow // the last held link that has not expired, by the hash of its name
}

type heldRow struct {
	Row
	err error
}

// size is roughly the memory of a row, so that maxHeld bytes are over 10,000 rows.
func (h *heldRow) size() int { return 2*len(h.Source) + 1024 }

// Next returns the next row, or io.EOF after the last one. After any other error, nothing more
// can be read. If the file has no rows, the error is ErrNoLinks.
func (f *File) Next() (Row, error) {
	row, err := f.nextInOrder()

	// Only a row with a history can become an expired link, and an export has each key once.
	if err != nil || row.Link.History.CreatedAt.IsZero() || !f.hasExpired(row) || row.Link.Alias == "" || f.IsExport() || f.m.Restore {
		return row, err
	}

	f.holdSuccessors()
	name, id := nameOf(row)
	if later := f.successors.live[id]; later != nil {
		row.Link, row.Fault = client.NewLink{}, fmt.Errorf("the link has expired, and line %d has another link with the alias %s", later.Line, name)
	}
	return row, nil
}

func (f *File) hasExpired(row Row) bool {
	end := row.Link.ExpiresAt
	return row.Fault == nil && !end.IsZero() && !end.After(f.m.Now)
}

func (f *File) nextInOrder() (Row, error) {
	s := &f.successors
	if len(s.rows) == 0 {
		return f.readRow()
	}

	first := s.rows[0]
	s.rows[0], s.rows, s.size = nil, s.rows[1:], s.size-first.size()
	if _, id := nameOf(first.Row); s.live[id] == first {
		delete(s.live, id)
	}
	return first.Row, first.err
}

func (f *File) holdSuccessors() {
	s := &f.successors
	if s.live == nil {
		s.live = map[uint64]*heldRow{}
	}

	for s.size < maxHeld && (len(s.rows) == 0 || s.rows[len(s.rows)-1].err == nil) {
		next := &heldRow{}
		next.Row, next.err = f.readRow()
		s.rows, s.size = append(s.rows, next), s.size+next.size()
		if next.err == nil && next.Fault == nil && next.Link.Alias != "" && !f.hasExpired(next.Row) {
			_, id := nameOf(next.Row)
			s.live[id] = next
		}
	}
}
