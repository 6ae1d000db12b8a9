package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

func newLog(t testing.TB, fs vfs.FS) *Log {
	t.Helper()
	if err := fs.MkdirAll("log", 0o700); err != nil {
		t.Fatal(err)
	}
	l, err := Open(fs, "log")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func entry(index, term uint64, size int) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: []byte(strings.Repeat(string(rune('a'+index%26)), size))}
}

func run(from, to, term uint64) (entries []*raft.Log) {
	for i := from; i <= to; i++ {
		entries = append(entries, entry(i, term, int(i%50)))
	}
	return entries
}

// contents returns the index and term of all entries, and checks their data.
func contents(t testing.TB, l *Log) string {
	t.Helper()
	first, _ := l.FirstIndex()
	last, _ := l.LastIndex()
	var all strings.Builder
	for i := first; i <= last && i > 0; i++ {
		var e raft.Log
		if err := l.GetLog(i, &e); err != nil {
			t.Fatal(err)
		}
		if want := entry(i, e.Term, len(e.Data)); string(e.Data) != string(want.Data) || e.Index != i {
			t.Fatalf("entry %d is %+v, want Data = %q and Index = %d", i, e, string(want.Data), i)
		}
		fmt.Fprintf(&all, "%d@%d ", i, e.Term)
	}
	return all.String()
}

func TestLog(t *testing.T) {
	fs := vfs.NewMem()
	l := newLog(t, fs)
	for _, step := range []struct {
		do   func() error
		want string
	}{
		{func() error { return nil }, ""},
		{func() error { return l.StoreLogs(run(1, 4, 1)) }, "1@1 2@1 3@1 4@1 "},
		{func() error { return l.StoreLogs(run(3, 5, 2)) }, "1@1 2@1 3@2 4@2 5@2 "},
		{func() error { return l.DeleteRange(1, 2) }, "3@2 4@2 5@2 "},
		{func() error { return l.DeleteRange(5, 9) }, "3@2 4@2 "},
		{func() error { return l.StoreLogs(run(9, 10, 3)) }, "9@3 10@3 "}, // after a snapshot
		{func() error { return l.StoreLogs(run(2, 3, 4)) }, "2@4 3@4 "},
		{func() error { return l.DeleteRange(1, 3) }, ""},
		{func() error { return l.StoreLog(entry(7, 5, 3)) }, "7@5 "},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		if got := contents(t, l); got != step.want {
			t.Fatalf("the log is %q, want %q", got, step.want)
		}
	}
	if err := l.StoreLogs([]*raft.Log{entry(8, 5, 1), entry(10, 5, 1)}); err == nil {
		t.Error("a gap between entries was stored")
	}
	if err := l.StoreLogs(run(8, 12, 5)); err != nil {
		t.Fatal(err)
	}
	if err := l.DeleteRange(9, 10); err == nil {
		t.Error("the middle of the log was deleted")
	}
	if err := l.GetLog(99, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("got %v, want ErrLogNotFound", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := l.StoreLogs(run(13, 13, 5)); err == nil {
		t.Error("a closed log takes entries")
	}
	l = newLog(t, fs)
	if got, want := contents(t, l), "7@5 8@5 9@5 10@5 11@5 12@5 "; got != want {
		t.Errorf("after a restart the log is %q, want %q", got, want)
	}
}

func TestEntriesKeepTheirFields(t *testing.T) {
	l := newLog(t, vfs.NewMem())
	at := time.Now()
	want := raft.Log{
		Index:      1,
		Term:       2,
		Type:       raft.LogConfiguration,
		Data:       []byte("data"),
		Extensions: []byte("ext"),
		AppendedAt: at,
	}
	if err := l.StoreLogs([]*raft.Log{&want, {Index: 2, Term: 2}}); err != nil {
		t.Fatal(err)
	}
	var got, empty raft.Log
	if err := errors.Join(l.GetLog(1, &got), l.GetLog(2, &empty)); err != nil {
		t.Fatal(err)
	}
	if !got.AppendedAt.Equal(at) ||
		string(got.Data) != "data" ||
		string(got.Extensions) != "ext" ||
		got.Type != want.Type ||
		got.Term != 2 {
		t.Errorf(`got %+v; want AppendedAt = %v, Data = "data", Extensions = "ext", Type = %v and Term = 2`,
			got, at, want.Type)
	}
	if empty.Data != nil || empty.Extensions != nil || !empty.AppendedAt.IsZero() {
		t.Errorf("got %+v; want no Data, no Extensions and AppendedAt.IsZero() = true", empty)
	}
}

func TestValues(t *testing.T) {
	fs := vfs.NewMem()
	l := newLog(t, fs)
	if _, err := l.GetUint64([]byte("term")); err == nil || err.Error() != "not found" { // as raft expects it
		t.Errorf(`got %v, want the error "not found"`, err)
	}
	for i := range uint64(3) {
		if err := errors.Join(l.SetUint64([]byte("term"), i), l.Set([]byte("vote"), []byte{byte(i)})); err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		l = newLog(t, fs)
		term, err1 := l.GetUint64([]byte("term"))
		vote, err2 := l.Get([]byte("vote"))
		if err := errors.Join(err1, err2); err != nil || term != i || string(vote) != string([]byte{byte(i)}) {
			t.Fatalf("got %d, %q, %v; want %d, %q and no error",
				term, vote, err, i, string([]byte{byte(i)}))
		}
	}
}

// Segments go once all their entries are deleted, and stable values stay.
func TestSegments(t *testing.T) {
	defer func(size int64) { segmentSize = size }(segmentSize)
	segmentSize = 64 << 10
	fs := vfs.NewMem()
	l := newLog(t, fs)
	if err := l.SetUint64([]byte("term"), 7); err != nil {
		t.Fatal(err)
	}
	size := int(segmentSize / 4)
	files := func() int {
		names, err := l.list()
		if err != nil {
			t.Fatal(err)
		}
		return len(names)
	}
	for i := uint64(1); i <= 20; i++ {
		if err := l.StoreLog(entry(i, 1, size)); err != nil {
			t.Fatal(err)
		}
	}
	if n := files(); n != 5 {
		t.Errorf("%d segments, want 5", n)
	}
	if err := l.DeleteRange(1, 10); err != nil {
		t.Fatal(err)
	}
	if n := files(); n != 3 {
		t.Errorf("%d segments after a compaction, want 3", n)
	}
	l.Close()
	l = newLog(t, fs)
	if first, _ := l.FirstIndex(); first == 0 || first > 11 {
		t.Errorf("the log begins at %d, want 11 or earlier", first)
	}
	if term, err := l.GetUint64([]byte("term")); term != 7 || err != nil {
		t.Errorf("got %d, %v; want 7 and no error", term, err)
	}
	if err := l.DeleteRange(1, 20); err != nil || files() != 1 {
		t.Errorf("%d segments for an empty log, %v; want 1 and no error", files(), err)
	}
	if err := l.StoreLogs(run(100, 101, 2)); err != nil || contents(t, l) != "100@2 101@2 " {
		t.Errorf(`got %v, want contents(t, l) = "100@2 101@2 " and no error`, err)
	}
}

// damage changes each byte of a log, one at a time. The log must be refused, or complete but for the last batch.
func TestDamage(t *testing.T) {
	fs := vfs.NewMem()
	l := newLog(t, fs)
	for i := uint64(1); i <= 5; i++ {
		if err := l.StoreLog(entry(i, 1, 3)); err != nil {
			t.Fatal(err)
		}
	}
	end := l.end
	l.Close()
	path := "log/" + segmentName(1)
	refused, random := 0, rand.New(rand.NewPCG(1, 1))
	for at := range end {
		data, err := fs.UnsafeGetFileDataBuffer(path)
		if err != nil {
			t.Fatal(err)
		}
		data = append([]byte{}, data...)
		data[at] ^= byte(1 + random.IntN(255))
		other := vfs.NewMem()
		if err := other.MkdirAll("log", 0o700); err != nil {
			t.Fatal(err)
		}
		f, _ := other.Create(path, vfs.WriteCategoryUnspecified)
		f.Write(data)
		f.Close()
		l, err := Open(other, "log")
		if errors.Is(err, ErrDamaged) {
			refused++
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, want := contents(t, l), "1@1 2@1 3@1 4@1 "; got != want {
			t.Fatalf("with a damaged byte at %d the log is %q, want %q", at, got, want)
		}
	}
	if refused < int(end)/2 {
		t.Errorf("only %d of %d damaged logs were refused; want refused >= %d",
			refused, end, int(end)/2)
	}
}

// Each segment says that the log is paired, so that older programs refuse whatever is left of it.
func TestPairOutlivesItsSegment(t *testing.T) {
	defer func(size int64) { segmentSize = size }(segmentSize)
	segmentSize = 1
	fs := vfs.NewMem()
	l := newLog(t, fs)
	if l.Paired() {
		t.Error("a new log is paired")
	}
	if err := errors.Join(l.Pair(), l.StoreLogs(run(1, 2, 1)), l.StoreLogs(run(3, 4, 1)), l.DeleteRange(1, 2), l.Close()); err != nil {
		t.Fatal(err)
	}
	if l = newLog(t, fs); !l.Paired() || len(l.segments) != 1 {
		t.Errorf("paired: %t, with %d segments; want true and 1", l.Paired(), len(l.segments))
	}
}

// GetUint64 returns a stable number.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%w: %q is not a number", ErrDamaged, key)
	}
	return order.Uint64(value), nil
}

// Open is OpenSized with the default size.
func Open(fs vfs.FS, dir string) (*Log, error) { return OpenSized(fs, dir, 0) }
