package store

import (
	"github.com/cockroachdb/pebble/v2/sstable"
)

// A Sizer compresses runs of sizerRun bytes. After the first sizerExact runs, it compresses one in
// sizerSample, and assumes the same ratio for those that follow it.
const (
	sizerRun    = 1 << 20
	sizerExact  = 16
	sizerSample = 8
)

// Sizer estimates how much disk space some rows will take in a restored state. A fixed compression ratio
// would not work, because rows shrink to anything from a twentieth to nine tenths of their size. So Sizer
// really compresses a sample of the rows into Pebble's file format, and counts the bytes. The zero value is
// ready to use.
type Sizer struct {
	size  float64 // of the runs that have ended
	ratio float64 // of the last run that was compressed
	runs  int

	raw   int          // bytes of the current run
	table *sizingTable // nil unless the current run is compressed
	key   []byte       // scratch
}

// Add adds a row. Rows must ascend by table and key.
func (s *Sizer) Add(t Table, key, value []byte) error {
	if s.raw == 0 && (s.runs < sizerExact || s.runs%sizerSample == 0) {
		s.table = newSizingTable()
	}

	s.raw += 1 + len(key) + len(value)
	if s.table != nil {
		s.key = rowKey(s.key[:0], t, key)
		if err := s.table.writer.Set(s.key, value); err != nil {
			return err
		}
	}

	if s.raw < sizerRun {
		return nil
	}
	return s.endRun()
}

// Finish returns the size in bytes, and releases the Sizer's resources.
func (s *Sizer) Finish() (int64, error) {
	err := s.endRun()
	return int64(s.size), err
}

func (s *Sizer) endRun() (err error) {
	if s.table != nil {
		err = s.table.writer.Close()
		s.ratio = float64(s.table.bytes) / float64(s.raw)
		s.table = nil
	}

	s.size += s.ratio * float64(s.raw)
	s.raw = 0
	s.runs++
	return err
}

// sizingTable is a table that only counts its bytes. It is the objstorage.Writable of its own writer.
type sizingTable struct {
	bytes  int
	writer interface { // a *sstable.Writer; see handles.go
		Set(key, value []byte) error
		Close() error
	}
}

func newSizingTable() *sizingTable {
	t := &sizingTable{}
	t.writer = sstable.NewWriter(t, tableOptions())
	return t
}

func (t *sizingTable) Write(p []byte) error {
	t.bytes += len(p)
	return nil
}

func (t *sizingTable) Finish() error { return nil }
func (t *sizingTable) Abort()        {}

// TableBytes estimates the disk space of a table's rows, without those that are not flushed yet.
func (db *DB) TableBytes(t Table) (int64, error) {
	s, err := db.acquire()
	if err != nil {
		return 0, err
	}
	defer s.unref()

	size, err := asDB(s.pdb).EstimateDiskUsage([]byte{byte(t)}, []byte{byte(t) + 1})
	return int64(size), readError(s.dir, err)
}
