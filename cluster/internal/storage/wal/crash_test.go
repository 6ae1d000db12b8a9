package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// A model of a log: what a reader may find.
type model struct {
	first   uint64
	entries []uint64 // terms
	vote    uint64
}

func (m model) clone() model {
	m.entries = slices.Clone(m.entries)
	return m
}

func (m model) last() uint64 { return m.first + uint64(len(m.entries)) - 1 }

func (m *model) store(entries []*raft.Log) {
	at := entries[0].Index
	if len(m.entries) == 0 || at > m.last()+1 || at < m.first {
		m.first, m.entries = at, nil
	}
	m.entries = m.entries[:at-m.first]
	for _, e := range entries {
		m.entries = append(m.entries, e.Term)
	}
}

// matches reports whether the log is this one. It may have more entries at its start, because a deletion there
// is not synced.
func (m model) matches(t *testing.T, l *Log) bool {
	last, _ := l.LastIndex()
	vote, _ := l.GetUint64([]byte("vote"))
	if vote != m.vote || len(m.entries) == 0 || last == 0 {
		return vote == m.vote && len(m.entries) == 0 && (last == 0 || last < m.first)
	}
	if first, _ := l.FirstIndex(); last != m.last() || first > m.first {
		return false
	}
	for i, term := range m.entries {
		var e raft.Log
		if err := l.GetLog(m.first+uint64(i), &e); err != nil {
			t.Fatal(err)
		}
		if e.Term != term || string(e.Data) != string(entry(e.Index, e.Term, len(e.Data)).Data) {
			return false
		}
	}
	return true
}

// crashingFS takes a copy of the disk, as a power loss leaves it, before a random write, sync, rename or removal.
type crashingFS struct {
	*vfs.MemFS
	mu     sync.Mutex
	random *rand.Rand
	left   int // operations until the crash
	after  *vfs.MemFS
	fail   error // of the operation after the crash, if set
}

func (f *crashingFS) step() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left--
	if f.left != 0 {
		return nil
	}
	f.after = f.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: f.random.IntN(101), RNG: f.random})
	return f.fail
}

func (f *crashingFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.step(); err != nil {
		return nil, err
	}
	file, err := f.MemFS.Create(name, c)
	return crashingFile{file, f}, err
}

func (f *crashingFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.MemFS.OpenReadWrite(name, c, o...)
	return crashingFile{file, f}, err
}

func (f *crashingFS) OpenDir(name string) (vfs.File, error) {
	file, err := f.MemFS.OpenDir(name)
	return crashingFile{file, f}, err
}

func (f *crashingFS) Rename(from, to string) error {
	return errors.Join(f.step(), f.MemFS.Rename(from, to))
}

func (f *crashingFS) Remove(name string) error { return errors.Join(f.step(), f.MemFS.Remove(name)) }

type crashingFile struct {
	vfs.File
	fs *crashingFS
}

func (f crashingFile) Write(p []byte) (int, error) {
	if err := f.fs.step(); err != nil {
		return 0, err
	}
	return f.File.Write(p)
}

func (f crashingFile) WriteAt(p []byte, at int64) (int, error) {
	if err := f.fs.step(); err != nil {
		n, _ := f.File.WriteAt(p[:len(p)/2], at)
		return n, err
	}
	return f.File.WriteAt(p, at)
}

func (f crashingFile) Sync() error {
	if err := f.fs.step(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f crashingFile) SyncData() error { return f.Sync() }

// raft-wal 0.4.2 can get stuck after a crash between segments. kgs has its own log.
//
// After a power loss at any moment, the log is as before the write that was interrupted, or as after it. The same
// holds if a write failed, and for the next power losses.
func TestPowerLoss(t *testing.T) {
	rounds := 1500
	if text := os.Getenv("KGS_POWER_LOSSES"); text != "" {
		rounds, _ = strconv.Atoi(text)
	}
	defer func(segment, zeros int64) { segmentSize, zerosAhead = segment, zeros }(segmentSize, zerosAhead)
	segmentSize, zerosAhead = 4<<10, 1<<10
	random := rand.New(rand.NewPCG(7, 7))
	disk, now := vfs.NewCrashableMem(), model{}
	if err := errors.Join(disk.MkdirAll("log", 0o700), syncRoot(disk)); err != nil {
		t.Fatal(err)
	}
	failures, rewrites := 0, 0
	for round := range rounds {
		fs := &crashingFS{MemFS: disk, random: random, left: 1 + random.IntN(40)}
		if random.IntN(3) == 0 {
			fs.fail = &os.PathError{Op: "write", Path: "log", Err: syscall.ENOSPC}
		}
		possible, doubt := []model{now}, []model(nil) // doubt: a write that failed before
		l, err := Open(fs, "log")
		if err != nil && fs.after == nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if err == nil && fs.after == nil && !now.matches(t, l) {
			t.Fatalf("round %d: the log is %s, want %+v", round, contents(t, l), now)
		}
		for fs.after == nil {
			next := now.clone()
			_, batchBefore := l.Progress()
			err, rewrote := change(random, l, &next)
			possible = append([]model{now, next}, doubt...)
			if err == nil {
				now = next
				if _, batch := l.Progress(); batch > batchBefore { // an erasure may write no batch to replace a failed one
					doubt = nil
				}
				if rewrote {
					rewrites++
				}
			} else if fs.after == nil {
				t.Fatalf("round %d: %v", round, err)
			} else {
				failures++
				if next.matches(t, l) { // a deletion whose files could not be removed
					now = next
				}
				if !now.matches(t, l) { // otherwise the log in memory is as before
					t.Fatalf("round %d: after %v the log is %s, want %+v", round, err, contents(t, l), now)
				}
				if random.IntN(2) == 0 { // there is space again: the process goes on, and loses power later
					fs.after, fs.fail, fs.left = nil, nil, 1+random.IntN(40)
					doubt = append(doubt, next)
					possible = append([]model{now}, doubt...)
				}
			}
		}
		disk = fs.after
		l, err = Open(disk, "log")
		if err != nil {
			t.Fatalf("round %d: after a power loss: %v", round, err)
		}
		found := slices.IndexFunc(possible, func(m model) bool { return m.matches(t, l) })
		if found < 0 {
			vote, _ := l.GetUint64([]byte("vote"))
			t.Fatalf("round %d: after a power loss the log is %s with vote %d, want one of %+v", round, contents(t, l), vote, possible)
		}
		now = possible[found]
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if failures < rounds/20 || rewrites < rounds/20 {
		t.Errorf("%d writes failed and %d replaced entries: this test has shown nothing; want at least %d and at least %d",
			failures, rewrites, rounds/20, rounds/20)
	}
}

func syncRoot(fs vfs.FS) error {
	dir, err := fs.OpenDir("")
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// change makes a random change of the log, and the same one of the model.
func change(random *rand.Rand, l *Log, m *model) (err error, rewrites bool) {
	switch n := random.IntN(20); {
	case n < 3:
		m.vote++
		return l.SetUint64([]byte("vote"), m.vote), false
	case n < 5 && len(m.entries) > 3: // a compaction
		end := m.first + uint64(random.IntN(len(m.entries)-1))
		first, _ := l.FirstIndex()
		err := l.DeleteRange(first, end)
		m.entries, m.first = m.entries[end+1-m.first:], end+1
		return err, false
	case n == 6:
		return l.EraseDeleted(), false
	case n == 5 && len(m.entries) > 0:
		from := m.first + uint64(random.IntN(len(m.entries)))
		err := l.DeleteRange(from, m.last())
		m.entries = m.entries[:from-m.first]
		return err, false
	}
	at, term := uint64(1), uint64(1)
	if len(m.entries) > 0 {
		at, term = m.last()+1, m.entries[len(m.entries)-1]
		switch random.IntN(10) {
		case 0: // another leader's entries
			at = m.first + uint64(random.IntN(len(m.entries)))
			term = term + 1
			rewrites = true
		case 1: // after a snapshot
			at += uint64(random.IntN(2) * 100)
		}
	}
	entries := run(at, at+uint64(random.IntN(6)), term)
	if random.IntN(10) == 0 {
		entries[0] = entry(at, term, 3000)
	}
	m.store(entries)
	return l.StoreLogs(entries), rewrites
}

func (m model) String() string { return fmt.Sprintf("%d+%v vote %d", m.first, m.entries, m.vote) }

// Linux reports a failed sync only once. After a failed sync, the process writes nothing more, and exits.
//
// After a sync that failed for another reason than a full disk, the disk may lack any data.
func TestAFailedSyncIsTheLast(t *testing.T) {
	fs := &crashingFS{MemFS: vfs.NewCrashableMem(), random: rand.New(rand.NewPCG(1, 1)), left: -1}
	l := newLog(t, fs)
	if err := errors.Join(syncRoot(fs), l.StoreLogs(run(1, 3, 1))); err != nil {
		t.Fatal(err)
	}
	fs.left, fs.fail = 2, syscall.EIO // of the sync after the next write
	for range 2 {
		if err := l.StoreLogs(run(4, 4, 1)); !errors.Is(err, ErrNotSynced) {
			t.Errorf("a write after a failed sync: got %v, want ErrNotSynced", err)
		}
	}
	if got := contents(t, l); got != "1@1 2@1 3@1 " {
		t.Errorf(`the log is %q, want "1@1 2@1 3@1 "`, got)
	}
	l = newLog(t, fs.MemFS) // the next process can read the entry, so it stores it again
	if got := contents(t, newLog(t, fs.CrashClone(vfs.CrashCloneCfg{}))); got != contents(t, l) {
		t.Errorf("after a power loss the log is %q, before %q", got, contents(t, l))
	}
}

// If the removal of a segment may not be on the disk, the next one stays: after a power loss, the log would have a
// gap.
func TestNoRemovalAfterAFailedSync(t *testing.T) {
	defer func(size int64) { segmentSize = size }(segmentSize)
	segmentSize = 1
	fs := &crashingFS{MemFS: vfs.NewCrashableMem(), random: rand.New(rand.NewPCG(1, 1)), left: -1}
	l := newLog(t, fs)
	for i := range uint64(5) {
		if err := errors.Join(syncRoot(fs), l.StoreLog(entry(i+1, 1, 3))); err != nil {
			t.Fatal(err)
		}
	}
	fs.left, fs.fail = 2, syscall.EIO // of the sync after the removal
	for last := range uint64(3) {
		if err := l.DeleteRange(1, last+1); !errors.Is(err, ErrNotSynced) {
			t.Errorf("a deletion after a failed sync: got %v, want ErrNotSynced", err)
		}
	}
	want := "1@1 2@1 3@1 4@1 5@1 "
	if got := contents(t, newLog(t, fs.CrashClone(vfs.CrashCloneCfg{}))); got != want {
		t.Errorf("after a power loss the log is %q, want %q", got, want)
	}
}

// The next write can supply what a torn batch lacks: the id and number at its start, or zeros at its end.
func TestATornWriteDoesNotComeBack(t *testing.T) {
	const block = 4096
	defer func(zeros int64) { zerosAhead = zeros }(zerosAhead)
	zerosAhead = block
	for inFirstBlock, tear := range map[int]func(file []byte) []byte{
		16: func(file []byte) []byte {
			clear(file[block-16 : block])
			return file
		},
		45: func(file []byte) []byte { return file[:block] },
	} {
		files := vfs.NewCrashableMem()
		l := newLog(t, files)
		filler := entry(1, 1, block-inFirstBlock-int(l.end)-batchHead-entryHead)
		if err := errors.Join(syncRoot(files), l.StoreLog(filler), l.SetUint64([]byte("vote"), 7)); err != nil {
			t.Fatal(err)
		}
		data := make([]byte, l.end)
		_, readErr := l.segments[0].file.ReadAt(data, 0)
		torn, err := files.Create(l.segments[0].path, vfs.WriteCategoryUnspecified)
		if err = errors.Join(readErr, err); err == nil {
			_, err = torn.Write(tear(data))
		}
		if err = errors.Join(err, torn.Sync(), l.syncDir()); err != nil {
			t.Fatal(err)
		}
		for seed := range uint64(400) {
			fs := &crashingFS{
				MemFS:  files.CrashClone(vfs.CrashCloneCfg{}),
				random: rand.New(rand.NewPCG(seed, 1)),
				left:   -1,
			}
			l := newLog(t, fs)
			fs.left = 1 + int(seed%4)
			if err := l.StoreLog(entry(2, 1, 10)); err != nil {
				t.Fatal(err)
			}
			if fs.after == nil {
				continue
			}
			if vote, err := newLog(t, fs.after).GetUint64([]byte("vote")); err == nil {
				t.Errorf("%d bytes in the first block: the second power loss has brought back vote %d", inFirstBlock, vote)
				break
			}
		}
	}
}

// An erasure begins a new segment. A failed write at the end of the old one would have the number of its first batch.
func TestAnErasureReplacesAFailedWrite(t *testing.T) {
	fs := &crashingFS{MemFS: vfs.NewCrashableMem(), random: rand.New(rand.NewPCG(1, 1)), left: -1}
	l := newLog(t, fs)
	if err := errors.Join(syncRoot(fs), l.StoreLogs(run(1, 3, 1))); err != nil {
		t.Fatal(err)
	}
	fs.left, fs.fail = 2, syscall.ENOSPC // of the sync after the next write
	if err := l.StoreLogs(run(4, 4, 1)); err == nil {
		t.Fatal("the write has not failed")
	}

	// The process ends before the copy takes the place of the old segment.
	first, err := l.sealFirstSegment()
	if err != nil {
		t.Fatal(err)
	}
	defer first.release()
	if got, want := contents(t, newLog(t, fs.MemFS)), "1@1 2@1 3@1 "; got != want {
		t.Errorf("after a restart the log is %q, want %q", got, want)
	}
}
