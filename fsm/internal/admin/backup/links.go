package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Link is a link of a backup.
type Link struct {
	ID     string
	Link   *pb.Link
	Visits uint64 // like a list, this leaves out those in the journal
}

// Links reads the links of a backup in the order of their IDs.
//
// A link and its visits are in two tables with the same order. So Links reads the file in two
// places at once, and keeps no rows in memory.
type Links struct{ links, visits *cursor }

// ReadLinks returns the links of a backup. They do not reach its end, so call Verify first.
func ReadLinks(file io.ReaderAt, size int64) *Links {
	return &Links{
		links:  openTable(file, size, store.Links),
		visits: openTable(file, size, store.LinkVisits),
	}
}

// Next returns the next link, or io.EOF after the last one.
func (l *Links) Next() (Link, error) {
	for l.links.next() {
		link := &pb.Link{}
		if err := proto.Unmarshal(l.links.value, link); err != nil {
			return Link{}, err
		}
		if link.DeletedAt != 0 {
			continue
		}

		visits, err := totalVisits(l.visits, l.links.key)
		return Link{ID: string(l.links.key), Link: link, Visits: visits}, err
	}
	return Link{}, cmp.Or(l.links.err, io.EOF)
}

// totalVisits moves a cursor in link_visits forward to a link, and returns its visits.
func totalVisits(visits *cursor, id []byte) (uint64, error) {
	for bytes.Compare(visits.key, id) < 0 {
		if !visits.next() {
			return 0, visits.err
		}
	}
	if !bytes.Equal(visits.key, id) {
		return 0, nil
	}

	total, err := visittable.Total(visits.value)
	return total.Visits, err
}

// cursor reads the rows of one table of a backup.
type cursor struct {
	r     *Reader
	table store.Table

	key, value []byte // of the current row; nil before the first one, and after the last
	ended      bool
	err        error
}

func openTable(file io.ReaderAt, size int64, t store.Table) *cursor {
	r, err := Open(bufio.NewReader(io.NewSectionReader(file, 0, size)))
	return &cursor{r: r, table: t, ended: err != nil, err: err}
}

// next moves to the next row of the table, and reports whether there is one.
func (c *cursor) next() bool {
	for !c.ended {
		t, key, value, err := c.r.Next()
		if err == nil && t == c.table {
			c.key, c.value = key, value
			return true
		}

		c.ended = err != nil || t > c.table
		if err != io.EOF {
			c.err = err
		}
	}

	c.key, c.value = nil, nil
	return false
}
