package wal

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A log with any damage is reported as damaged, or it lacks only its last write.
func FuzzOpen(f *testing.F) {
	fs := vfs.NewMem()
	l := newLog(f, fs)
	for i := uint64(1); i <= 20; i++ {
		if err := errors.Join(l.StoreLogs(run(2*i-1, 2*i, i)), l.SetUint64([]byte("term"), i)); err != nil {
			f.Fatal(err)
		}
	}
	want, end := contents(f, l), l.end
	l.Close()
	path := "log/" + segmentName(1)
	data, err := fs.UnsafeGetFileDataBuffer(path)
	if err != nil {
		f.Fatal(err)
	}
	good := string(data[:end])
	f.Add(uint16(0), uint16(4), []byte{})
	f.Add(uint16(end-5), uint16(5), []byte("xxxxx"))
	f.Add(uint16(end/2), uint16(30), []byte(strings.Repeat("\x00", 30)))
	f.Add(uint16(end/2), uint16(end/2), []byte(good[:60]))
	f.Fuzz(func(t *testing.T, at, cut uint16, with []byte) {
		from := min(int(at), len(good))
		to := min(from+int(cut), len(good))
		if good[:from]+string(with)+good[to:] == good || to == len(good) && len(with) == 0 { // the end of a file does not get lost
			return
		}
		other := vfs.NewMem()
		if err := other.MkdirAll("log", 0o700); err != nil {
			t.Fatal(err)
		}
		file, _ := other.Create(path, vfs.WriteCategoryUnspecified)
		file.Write([]byte(good[:from] + string(with) + good[to:] + strings.Repeat("\x00", 100)))
		file.Close()
		l, err := Open(other, "log")
		if errors.Is(err, ErrDamaged) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := contents(t, l); !strings.HasPrefix(want, got) || to < len(good)-200 {
			t.Errorf("with %d to %d replaced by %q, the log is %q", from, to, with, got)
		}
		if err := l.StoreLog(entry(l.last()+1, 99, 5)); err != nil {
			t.Error(err)
		}
	})
}
