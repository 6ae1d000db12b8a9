package raftlog

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func openLog(dir string) (raft.LogStore, raft.StableStore, func() error, error) {
	inner, err := openBolt(dir)
	if err != nil {
		return nil, nil, nil, err
	}
	log, stable, closeLog := Guard(inner, Config{}.withDefaults())
	return log, stable, closeLog, nil
}

func mustOpenLog(t testing.TB, dir string) (raft.LogStore, raft.StableStore, func() error) {
	t.Helper()
	log, stable, closeLog, err := openLog(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeLog() })
	return log, stable, closeLog
}

func TestLogOnDisk(t *testing.T) {
	check.Leaks(t)
	dir := t.TempDir()
	log, stable, closeLog := mustOpenLog(t, dir)
	if _, err := stable.Get([]byte("x")); err == nil || err.Error() != "not found" { // raft compares the text
		t.Fatalf(`got %v, want the error "not found"`, err)
	}
	if err := errors.Join(stable.SetUint64([]byte("term"), 3), stable.Set([]byte("vote"), []byte("a"))); err != nil {
		t.Fatal(err)
	}
	var batch []*raft.Log
	for i := range uint64(2500) {
		batch = append(batch, logtest.Entry(i+1, 1, "x"))
	}
	if err := errors.Join(log.StoreLogs(batch), log.DeleteRange(1, 2100), log.DeleteRange(2300, 2500), log.StoreLog(logtest.Entry(2300, 2, "y"))); err != nil {
		t.Fatal(err)
	}
	if err := closeLog(); err != nil {
		t.Fatal(err)
	}
	check.ErrorIs(t, log.StoreLog(logtest.Entry(2301, 2, "y")), errClosed)
	log, stable, _ = mustOpenLog(t, dir)
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	var got raft.Log
	if err := log.GetLog(2300, &got); first != 2101 || last != 2300 || err != nil || string(got.Data) != "y" {
		t.Fatalf(`got %d, %d, %+v, %v; want first = 2101, last = 2300, got.Data = "y" and no error`,
			first, last, got, err)
	}
	if term, err := stable.GetUint64([]byte("term")); term != 3 || err != nil {
		t.Fatalf("got %d, %v; want 3 and no error", term, err)
	}
}

func TestLogOptionsReachBbolt(t *testing.T) {
	dir := t.TempDir()
	_, _, closeLog := mustOpenLog(t, dir)
	closeLog()
	data, err := os.ReadFile(filepath.Join(dir, FileName))
	if err != nil {
		t.Fatal(err)
	}
	const freelist = 16 + 16 + 16 // page header, then magic to flags, then the root bucket
	for _, page := range []int{0, os.Getpagesize()} {
		if got := string(data[page+freelist:][:8]); got == strings.Repeat("\xff", 8) {
			return // no free list on disk
		}
	}
	t.Fatal("the free list is still written with each commit")
}

// This package tests durability, so it runs on the file system of the binary.
func TestBboltSyncs(t *testing.T) {
	check.False(t, skipsSyncs(), "the default file system skips syncs")
}

func TestLogInUse(t *testing.T) {
	dir := t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, FileName), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	opened := make(chan error, 1)
	go func() {
		_, _, _, err := openLog(dir)
		opened <- err
	}()
	select {
	case err := <-opened:
		if want := "another process"; err == nil || errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want an error other than ErrCorrupt with %q", err, want)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("hangs on the lock")
	}
}

// A damaged file either causes an error or does no harm. It never causes a panic, a fault or a
// hang.
func TestLogCorrupt(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	// With small pages, few entries make a tree of three levels. With a free list that is an array, each run
	// damages the same file.
	const page, entries = boltMinPage, 300
	dir := t.TempDir()
	log, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, FileName), BoltOptions: &bbolt.Options{PageSize: page, NoFreelistSync: true}})
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(entries / 10) {
		var batch []*raft.Log
		for j := range uint64(10) {
			batch = append(batch, logtest.Entry(10*i+j+1, 1, strings.Repeat("x", 100)))
		}
		if err := log.StoreLogs(batch); err != nil {
			t.Fatal(err)
		}
	}
	log.Close()
	good, err := os.ReadFile(filepath.Join(dir, FileName))
	if err != nil {
		t.Fatal(err)
	}
	used := 0
	db, err := bbolt.Open(filepath.Join(dir, FileName), 0, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	db.View(func(tx *bbolt.Tx) error {
		if depth := tx.Bucket([]byte("logs")).Stats().Depth; depth < 3 {
			t.Errorf("the tree has only %d levels, want at least 3", depth)
		}
		used = int(tx.Size())
		return nil
	})
	db.Close()
	try := func(what string, data []byte, mustFail bool) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, FileName), data, 0o600); err != nil {
			t.Fatal(err)
		}
		log, _, closeLog, err := openLog(dir)
		if err == nil {
			for i := range uint64(entries) { // readable or not, it must not fault
				log.GetLog(i+1, new(raft.Log))
			}
			closeLog()
		}
		if err == nil && mustFail || err != nil && !errors.Is(err, ErrCorrupt) {
			t.Fatalf("%s: got %v, want ErrCorrupt (it may succeed instead: %t)",
				what, err, !mustFail)
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	garbage := make([]byte, 10*page)
	for i := range garbage {
		garbage[i] = byte(rng.Uint32())
	}
	try("garbage", garbage, true)
	try("text", []byte("hello"), true)
	for _, size := range []int{1, page - 1, page, page + 100, 2 * page, 5 * page, used / 2, used - 1} {
		try("truncated", good[:size], true)
	}
	both := append([]byte(nil), good...)
	copy(both[:2*page], make([]byte, 2*page))
	try("no meta page", both, true)
	for range 100 { // one page of garbage, zeros, or another page
		data := append([]byte(nil), good...)
		at := rng.IntN(used/page) * page
		switch rng.IntN(3) {
		case 0:
			copy(data[at:at+page], garbage)
		case 1:
			copy(data[at:at+page], make([]byte, page))
		case 2:
			from := rng.IntN(used/page) * page
			copy(data[at:at+page], good[from:from+page])
		}
		try("damaged page", data, false)
	}
	for range 100 { // a few wrong bytes
		data := append([]byte(nil), good...)
		for range 1 + rng.IntN(20) {
			data[rng.IntN(used)] = byte(rng.Uint32())
		}
		try("wrong bytes", data, false)
	}
	try("intact", good, false)
}

// The kernel reports a failed read of a mapped page as it reports a page beyond the file's end.
func TestAnUnreadablePageIsAnErrorOfTheDisk(t *testing.T) {
	dir := t.TempDir()
	check.NoError(t, check.Must(openBolt(dir)).Close())

	file := check.Must(os.OpenFile(filepath.Join(dir, FileName), os.O_RDWR, 0))
	defer file.Close()
	data := check.Must(mmap(file, int(check.Must(file.Stat()).Size())))
	defer munmap(data)
	check.NoError(t, checkBoltPages(data))

	check.NoError(t, file.Truncate(0))
	check.ErrorIs(t, checkBoltPages(data), syscall.EIO)
	check.ErrorIs(t, checkBoltPages(data), errBadPage)
}

// unreadableFile fails each read.
type unreadableFile struct{ err error }

func (f unreadableFile) ReadAt([]byte, int64) (int, error) { return 0, f.err }

// Only EIO can be a bad sector, which a repair must get past.
func TestAFailedReadOfTheMetaPagesKeepsItsCause(t *testing.T) {
	for cause, isBadPage := range map[error]bool{syscall.EIO: true, syscall.ESTALE: false} {
		_, err := boltPageSize(unreadableFile{cause})
		check.ErrorIs(t, err, cause)
		check.Equal(t, errors.Is(err, errBadPage), isBadPage)
	}
}

// A directory can be opened, but neither read nor mapped.
func TestAFileThatCannotBeCheckedIsNotDamaged(t *testing.T) {
	dir := t.TempDir()
	missing := filepath.Join(dir, ballotName)

	for call, err := range map[string]error{
		"open": checkError(missing, checkBoltTree(missing)),
		"mmap": checkError(dir, checkBoltTree(dir)),
		"read": checkBoltSize(dir, 1<<20),
	} {
		if !errors.As(err, new(syscall.Errno)) || errors.Is(err, ErrCorrupt) {
			t.Errorf("after a failed %s: got %v, want only the error of the system", call, err)
		}
	}
}

func BenchmarkLogOpen(b *testing.B) {
	dir := b.TempDir()
	log, _, closeLog := mustOpenLog(b, dir)
	data := strings.Repeat("x", 1024)
	for i := range uint64(200) {
		var batch []*raft.Log
		for j := range uint64(1000) {
			batch = append(batch, logtest.Entry(1000*i+j+1, 1, data))
		}
		if err := log.StoreLogs(batch); err != nil {
			b.Fatal(err)
		}
	}
	closeLog()
	b.Run("check", func(b *testing.B) {
		for b.Loop() {
			if err := checkBoltTree(filepath.Join(dir, FileName)); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("whole", func(b *testing.B) {
		for b.Loop() {
			_, _, closeLog := mustOpenLog(b, dir)
			closeLog()
		}
	})
}
