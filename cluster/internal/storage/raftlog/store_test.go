package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const firstSegment = dirName + "/0000000000000001.wal"

// files is the content of a directory, by path.
type files map[string][]byte

func readFiles(t *testing.T, dir string) files {
	t.Helper()
	all := files{}
	check.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			all[path], err = os.ReadFile(filepath.Join(dir, path))
		}
		return err
	}))
	return all
}

// with returns a copy in which a file has other content, or is missing if that is nil.
func (f files) with(path string, data []byte) files {
	f = maps.Clone(f)
	if f[path] = data; data == nil {
		delete(f, path)
	}
	return f
}

// dir writes the files into a new directory.
func (f files) dir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for path, data := range f {
		path = filepath.Join(dir, path)
		check.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600))
	}
	return dir
}

func flipped(data []byte, at int) []byte {
	data = bytes.Clone(data)
	data[at] ^= 1
	return data
}

func used(segment []byte) int { return len(bytes.TrimRight(segment, "\x00")) }

func mustOpen(t *testing.T, dir string) Log {
	t.Helper()
	log, err := OpenFile(dir)
	check.NoError(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

// vote stores a term and a vote as the guard does.
func vote(t *testing.T, log Log, term uint64, candidate string) {
	t.Helper()
	check.NoError(t, log.SetUint64(CurrentTermKey, term),
		log.(batchLog).SetAll(map[string][]byte{string(VoteTermKey): wal.Number(term), string(voteCandidateKey): []byte(candidate)}))
}

// history returns the files of a new log after its first term and after its second one, as a kill leaves them, and
// its content at the end.
func history(t *testing.T) (early, late files, content string) {
	dir := t.TempDir()
	log := mustOpen(t, dir)
	vote(t, log, 1, "n1")
	check.NoError(t, log.StoreLogs(logtest.Batch(1, 3, 1)), log.SetUint64(CommittedKey, 3))
	early = readFiles(t, dir)
	check.NoError(t, log.StoreLogs(logtest.Batch(4, 5, 1)))
	vote(t, log, 2, "n2")
	for index := range uint64(20) {
		check.NoError(t, log.StoreLog(logtest.Entry(6+index, 2, "data")))
	}
	return early, readFiles(t, dir), logtest.Contents(t, log) + state(t, log)
}

// bbolt can silently lose its last commit. kgs stores each vote with a checksum and a sequence number.
func TestALogThatHasLostAPartIsRefusedAndLeftAlone(t *testing.T) {
	early, late, _ := history(t)
	_, other, _ := history(t)
	old, _ := oldLog(t)
	bolt := readFiles(t, old)[FileName]
	segment, ballots := late[firstSegment], late[ballotName]
	zeroed := bytes.Clone(segment)
	clear(zeroed[used(segment)-500:])
	unmarked := late.with(lastWriteName, nil)
	second := unmarked.with(ballotName, nil)
	for name, damaged := range map[string]files{
		"no entries":                    late.with(firstSegment, nil),
		"only the note":                 {FileName: []byte(stub)},
		"only term and vote":            {ballotName: ballots},
		"only the mark":                 {lastWriteName: late[lastWriteName]},
		"no term and vote":              second,
		"empty term and vote":           unmarked.with(ballotName, []byte{}),
		"older entries":                 late.with(firstSegment, early[firstSegment]),
		"older entries, no mark":        unmarked.with(firstSegment, early[firstSegment]),
		"older term and vote":           late.with(ballotName, early[ballotName]),
		"entries of another log":        unmarked.with(firstSegment, other[firstSegment]),
		"term and vote of another log":  late.with(ballotName, other[ballotName]),
		"zeros over the last entries":   late.with(firstSegment, zeroed),
		"a bit of the last entry":       late.with(firstSegment, flipped(segment, used(segment)-1)),
		"the end of the file cut off":   late.with(firstSegment, segment[:used(segment)-500]),
		"another candidate":             late.with(ballotName, bytes.ReplaceAll(ballots, []byte(`"bjI="`), []byte(`"bjM="`))), // n2 and n3
		"bbolt goes back by one commit": late.with(ballotName, flipped(ballots, newerMeta(ballots)+boltPageHead+16)),
		"format 1 for the note":         late.with(FileName, bolt),
		"format 1 beside a longer log":  second.with(FileName, bolt),
		"format 1 beside a shorter one": early.with(FileName, bolt),
		"a page of zeros for the note":  second.with(FileName, make([]byte, 4096)),
	} {
		t.Run(name, func(t *testing.T) {
			dir := damaged.dir(t)
			if log, err := OpenFile(dir); !errors.Is(err, ErrCorrupt) {
				t.Errorf("opened: %T, %v; want ErrCorrupt", log, err)
			}
			if len(damaged[FileName]) > maxStub {
				if err := Move(dir, anyRoom); !errors.Is(err, ErrCorrupt) {
					t.Errorf("moved: got %v, want ErrCorrupt", err)
				}
				damaged = damaged.with(FileName, nil) // raft-boltdb commits when it opens a file
			}
			left := readFiles(t, dir)
			for path, data := range damaged {
				if !bytes.Equal(left[path], data) {
					t.Errorf("%s has changed", path)
				}
			}
			for path, data := range left {
				if _, before := damaged[path]; !before && path != FileName && len(data) > 0 {
					t.Errorf("%s was created", path)
				}
			}
		})
	}
}

// newerMeta returns the offset of the meta page of a bbolt file's last commit.
func newerMeta(file []byte) int {
	const txid = boltPageHead + 48 // its lowest byte is enough here
	if page := os.Getpagesize(); file[page+txid] > file[txid] {
		return page
	}
	return 0
}

// The stub and the last-write file hold no data.
func TestALogOpensWithoutItsNoteAndItsMark(t *testing.T) {
	early, late, want := history(t)
	for name, harmless := range map[string]files{
		"intact":            late,
		"no note":           late.with(FileName, nil),
		"a bit of the note": late.with(FileName, flipped([]byte(stub), 3)),
		"a longer note":     late.with(FileName, []byte(stub+"\n")),
		"no mark":           late.with(lastWriteName, nil),
		"a bit of the mark": late.with(lastWriteName, flipped(late[lastWriteName], 15)),
		"an old mark":       late.with(lastWriteName, early[lastWriteName]),
	} {
		t.Run(name, func(t *testing.T) {
			dir := harmless.dir(t)
			check.NoError(t, Move(dir, anyRoom))
			log := mustOpen(t, dir)
			if got := logtest.Contents(t, log) + state(t, log); got != want || Format(log) != 3 {
				t.Errorf("the log is %q in format %d, want %q", got, Format(log), want)
			}
			if got := readFiles(t, dir)[FileName]; string(got) != stub {
				t.Errorf("the note is %q, want %q", got, stub)
			}
		})
	}
}

// A write that a crash has interrupted is ahead of the last-write file.
func TestATornWriteIsReportedUntilItIsReplaced(t *testing.T) {
	_, late, want := history(t)
	dir := late.dir(t)
	log := mustOpen(t, dir)
	check.NoError(t, log.StoreLogs(logtest.Batch(26, 40, 2)), log.Close())
	segment := readFiles(t, dir)[firstSegment]
	dir = late.with(firstSegment, segment[:used(segment)-10]).dir(t)
	for _, torn := range []bool{true, false} {
		log := mustOpen(t, dir)
		if got := log.(*store).Torn(); got > 0 != torn {
			t.Errorf("%d bytes are torn, want any: %t", got, torn)
		}
		check.NoError(t, log.SetUint64(CommittedKey, 3))
		if got := logtest.Contents(t, log) + state(t, log); got != want {
			t.Errorf("the log is %q, want %q", got, want)
		}
	}
}

// A damaged end of the log can look like a write that never completed. The last-write file, raft/last-write,
// records how far the log was synced.
//
// The mark also works in other file systems.
func TestALostLastSegmentIsNoticed(t *testing.T) {
	mem := vfs.NewMem()
	log, err := OpenWAL(mem, "raft", 1)
	check.NoError(t, err)
	check.NoError(t, log.StoreLogs(logtest.Batch(1, 2, 1)), log.StoreLogs(logtest.Batch(3, 4, 1)), log.Close())
	for batch := 3; batch > 0; batch-- {
		check.NoError(t, mem.Remove(fmt.Sprintf("raft/log/%016x.wal", batch)))
		if _, err := OpenWAL(mem, "raft", 1); !errors.Is(err, ErrCorrupt) {
			t.Errorf("without batch %d: got %v, want ErrCorrupt", batch, err)
		}
	}
}

// The steps of the first start and of the conversion to format 3 are the same, but for the content.
func TestInterruptedConversion(t *testing.T) {
	dir, want := oldLog(t)
	check.NoError(t, Convert(dir, 2, anyRoom))
	before := readFiles(t, dir)
	check.NoError(t, Convert(dir, 3, anyRoom))
	after := readFiles(t, dir)
	segment, unpaired := after[firstSegment], before.with(ballotName, after[ballotName])
	for name, step := range map[string]struct {
		left   files
		format int
	}{
		"no note yet":    {before.with(FileName, nil).with(FileName+".tmp", []byte(stub[:9])), 2},
		"half a file":    {before.with(ballotName+".tmp", after[ballotName][:5000]), 2},
		"no record":      {unpaired, 2},
		"half a record":  {unpaired.with(firstSegment, segment[:used(segment)-4]), 2},
		"no mark":        {after.with(lastWriteName, []byte{}), 3},
		"all steps done": {after, 3},
	} {
		t.Run(name, func(t *testing.T) {
			dir := step.left.dir(t)
			log := mustOpen(t, dir)
			if got := logtest.Contents(t, log) + state(t, log); got != want || Format(log) != step.format {
				t.Errorf("the log is %q in format %d, want %q in %d", got, Format(log), want, step.format)
			}
			log = mustOpen(t, dir)
			vote(t, log, 6, "n3") // the next try must not use the ballot of this one
			check.NoError(t, log.Close(), Convert(dir, 3, anyRoom))
			log = mustOpen(t, dir)
			if got, want := logtest.Contents(t, log)+state(t, log), "7@2 8@2 9@2 term 6, voted in 6 for n3, committed 8"; got != want ||
				Format(log) != 3 {
				t.Errorf("after the next try, the log is %q in format %d; want %q and 3",
					got, Format(log), want)
			}
		})
	}
}

// An election takes two commits of bbolt: the term, and the whole vote. Nothing else takes any.
func TestCommitsOfAnElection(t *testing.T) {
	commits := func(dir string) (id int) {
		check.NoError(t, viewBolt(filepath.Join(readFiles(t, dir).dir(t), ballotName), func(tx *bbolt.Tx) error {
			id = tx.ID()
			return nil
		}))
		return id
	}
	dir := t.TempDir()
	log, stable, closeLog := Guard(mustOpen(t, dir), Config{}.withDefaults())
	defer closeLog()
	before := commits(dir)
	check.NoError(t,
		stable.SetUint64(CurrentTermKey, 7), stable.SetUint64(VoteTermKey, 7), stable.Set(voteCandidateKey, []byte("n3")),
		stable.SetUint64(CurrentTermKey, 7), log.StoreLogs(logtest.Batch(1, 3, 7)), stable.SetUint64(CommittedKey, 3),
	)
	if got := commits(dir) - before; got != 2 {
		t.Errorf("%d commits, want 2", got)
	}
}

// A candidate needs one commit. It never replaces a vote that it has given in the same term.
func TestACandidateStoresItsVoteWithItsTerm(t *testing.T) {
	_, late, _ := history(t)
	inner := mustOpen(t, late.dir(t))
	_, stable, closeLog := Guard(inner, Config{Candidate: func() []byte { return []byte("n1") }}.withDefaults())
	defer closeLog()
	commits := func() uint64 { return inner.(*store).progress().Ballot }
	before := commits()
	check.NoError(t, stable.SetUint64(CurrentTermKey, 2))
	if candidate, err := inner.Get(voteCandidateKey); string(candidate) != "n2" {
		t.Errorf(`the vote of term 2 is for %s, %v; want "n2"`, candidate, err)
	}
	check.NoError(t, stable.SetUint64(CurrentTermKey, 3), stable.SetUint64(VoteTermKey, 3), stable.Set(voteCandidateKey, []byte("n1")))
	if got, now := commits()-before, state(t, inner); got != 1 || now != "term 3, voted in 3 for n1, committed 3" {
		t.Errorf("%s after %d commits, want 1", now, got)
	}
}

func TestAnUnreadableEntryEndsTheNode(t *testing.T) {
	_, late, _ := history(t)
	dir := late.dir(t)
	var dead error
	log, _, closeLog := Guard(mustOpen(t, dir), Config{OnDead: func(err error) { dead = err }}.withDefaults())
	defer closeLog()
	entry := logtest.Entry(26, 2, "data")
	if err := log.GetLog(26, entry); err == nil || dead != nil {
		t.Fatalf("an entry that is not there: %v, the node ends with %v", err, dead)
	}
	segment := late[firstSegment]
	check.NoError(t, os.WriteFile(filepath.Join(dir, firstSegment), flipped(segment, bytes.Index(segment, []byte("data"))), 0o600))
	if err := log.GetLog(1, entry); !errors.Is(err, ErrCorrupt) || !errors.Is(dead, ErrCorrupt) {
		t.Errorf("a damaged entry: %v, the node ends with %v", err, dead)
	}
	if err := log.StoreLog(entry); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the next write: got %v, want ErrCorrupt", err)
	}
}

// bbolt gives a new file the page size of the machine. The directory may move to another machine or kernel.
func TestTermAndVoteFromAMachineWithOtherPages(t *testing.T) {
	_, late, want := history(t)
	for _, size := range []int{1 << 10, 4 << 10, 16 << 10, 64 << 10} { // on most machines, 1 KiB stands for smaller pages
		path := filepath.Join(late.dir(t), ballotName)
		last, err := readBallot(path)
		check.NoError(t, err, os.Remove(path))
		db, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{
			PageSize:       size,
			NoFreelistSync: true,
			NoSync:         true,
		}})
		check.NoError(t, err)
		check.NoError(t, last.storeIn(db), last.storeIn(db), db.Close())
		moved := readFiles(t, filepath.Dir(path))
		for name, ballots := range map[string][]byte{
			"intact":               moved[ballotName],
			"first meta page torn": flipped(moved[ballotName], boltPageHead+9), // in its page size
		} {
			t.Run(fmt.Sprint(size, " ", name), func(t *testing.T) {
				dir := moved.with(ballotName, ballots).dir(t)
				if metaPages, err := readMetaPages(filepath.Join(dir, ballotName)); err != nil || len(metaPages) != 2*size {
					t.Errorf("the meta pages have %d bytes, %v; want %d and no error",
						len(metaPages), err, 2*size)
				}
				log := mustOpen(t, dir)
				if got := logtest.Contents(t, log) + state(t, log); got != want {
					t.Errorf("the log is %q, want %q", got, want)
				}
			})
		}
	}
}
