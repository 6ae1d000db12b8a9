package linkfile

import (
	"iter"
	"slices"
)

// record is a row as its file has it: named cells, which have no meaning yet.
type record struct {
	line   int
	source []byte // see Row.Source
	fault  error
	object // without columns in a list of URLs

	around surroundings // in JSON
	err    error        // instead of a row
}

// source reads one kind of file.
type source interface {
	// next returns the next record. Its cells are valid until the next call.
	next() record
	// convert gives a row the link or the fault that its record stands for.
	convert(r record, row *Row)
	// Header and Reject write a file of rejected rows, which the user can correct and import again. Header returns the
	// first line of that file, if its format needs one. Reject returns a row of that file, with the reason for the
	// rejection. Open reads such a file like the original, and ignores the reasons.
	Header() []byte
	Reject(row Row, reason string) []byte
}

// queue returns the records of a source, and lets a row look at those that follow it.
type queue struct {
	source
	held []record
}

func (q *queue) next() record {
	if len(q.held) == 0 {
		return q.source.next()
	}

	r := q.held[0]
	q.held[0] = record{}
	q.held = q.held[1:]
	return r
}

// recordBytes is roughly the memory of a record besides its text.
const recordBytes = 256

// ahead returns the rows that follow, for what a cell does not show by itself but its column does. A File
// reads its input once, so the rows wait in memory. It ends at maxHeld bytes, which are about 50,000 rows.
func (d *draft) ahead() iter.Seq[object] {
	q := &d.m.queue
	d.cells = slices.Clone(d.cells)

	return func(yield func(object) bool) {
		for i, size := 0, 0; q.source != nil && size < maxHeld; i++ {
			if i == len(q.held) {
				r := q.source.next()
				r.cells = slices.Clone(r.cells)
				q.held = append(q.held, r)
			}

			r := q.held[i]
			size += len(r.source) + recordBytes
			if r.err != nil || r.fault == nil && r.columns != nil && !yield(r.object) {
				return
			}
		}
	}
}
