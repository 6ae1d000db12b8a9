package disk

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
)

// segmentBytes is small, so that each run creates and removes many files of the log.
const segmentBytes = 32 << 10

// Raft's keys in the stable store.
const (
	termKey      = "CurrentTerm"
	VoteTermKey  = "LastVoteTerm"
	CandidateKey = "LastVoteCand"
)

// WriteKind is what a write of the log is for.
type WriteKind string

const (
	EntryWrite   WriteKind = "entries"
	MembersWrite WriteKind = "a membership entry"
	TermWrite    WriteKind = "a term"
	VoteWrite    WriteKind = "a vote"
	NoteWrite    WriteKind = "the commit index"
	Truncation   WriteKind = "a truncation"
	Compaction   WriteKind = "a compaction"
)

// observedLog is the product's write-ahead log on a simulated disk. It decides the fate of each
// write, and reports the result to the disk's mirror. Reads go to the files.
type observedLog struct {
	cluster.Log
	disk *Disk
	// turn is held during a write. Virtual time would stop while another write waits for the
	// log's own mutex.
	turn chan struct{}
	fate Fate // of the write that holds turn
}

// OpenLog implements cluster.Disk.
func (d *Disk) OpenLog(dir string) (_ cluster.Log, err error) {
	l := &observedLog{disk: d, turn: make(chan struct{}, 1)}
	if l.Log, err = cluster.OpenLog(logFS{d.files, l}, dir, segmentBytes); err != nil {
		return nil, err
	}
	return l, d.Log.load(l.Log)
}

// write runs one write of the log, and then done if it has succeeded.
func (l *observedLog) write(kind WriteKind, do func() error, done func()) error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	l.fate = l.disk.Faults.draw(kind)
	l.disk.Faults.wait()
	err := do()
	if err == nil {
		done()
	}
	if l.fate.After != nil {
		l.fate.After()
	}
	return err
}

func (l *observedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *observedLog) StoreLogs(entries []*raft.Log) error {
	kind := EntryWrite
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration }) {
		kind = MembersWrite
	}
	return l.write(kind, func() error { return l.Log.StoreLogs(entries) }, func() { l.disk.Log.store(entries) })
}

func (l *observedLog) DeleteRange(from, to uint64) error {
	kind := Compaction
	if last, _ := l.LastIndex(); to >= last {
		kind = Truncation
	}
	return l.write(kind, func() error {
		if kind == Compaction { // first, because a crash must not lose committed entries for the judges
			index, term := l.disk.NewestSnapshot()
			l.disk.Log.compact(to, index, term)
		}
		return l.Log.DeleteRange(from, to)
	}, func() {
		if kind == Truncation {
			l.disk.Log.truncate(from)
		}
	})
}

// EraseDeleted passes on what the node uses to erase entries.
func (l *observedLog) EraseDeleted() error {
	return l.write(Compaction, l.Log.(interface{ EraseDeleted() error }).EraseDeleted, func() {})
}

func (l *observedLog) Set(key, value []byte) error {
	changes := func() bool { return l.differs(key, value) }
	return l.set(string(key), changes, func() error { return l.Log.Set(key, value) })
}

func (l *observedLog) SetUint64(key []byte, value uint64) error {
	changes := func() bool {
		stored, err := l.GetUint64(key)
		return err != nil || stored != value
	}
	return l.set(string(key), changes, func() error { return l.Log.SetUint64(key, value) })
}

// SetAll passes on what the node uses to store a vote in one write.
func (l *observedLog) SetAll(values map[string][]byte) error {
	changes := func() bool {
		for key, value := range values {
			if l.differs([]byte(key), value) {
				return true
			}
		}
		return false
	}
	return l.set(CandidateKey, changes, func() error {
		return l.Log.(interface{ SetAll(map[string][]byte) error }).SetAll(values)
	})
}

func (l *observedLog) differs(key, value []byte) bool {
	stored, err := l.Get(key)
	return err != nil || !bytes.Equal(stored, value)
}

func (l *observedLog) set(key string, changes func() bool, do func() error) error {
	kind := NoteWrite
	switch key {
	case termKey:
		kind = TermWrite
	case VoteTermKey, CandidateKey:
		kind = VoteWrite
	}

	timed := func() error {
		if l.fate.throttled && kind != NoteWrite {
			l.fate.Took *= ballotSyncs(changes())
		}
		return do()
	}
	return l.write(kind, timed, func() { l.disk.Log.vote(ballotOf(l.Log)) })
}

// ballotSyncs is how many syncs a term or a vote takes on a real disk. There bbolt keeps them, which cannot run on a
// simulated one. The number decides whether slow disks finish an election in time.
func ballotSyncs(changes bool) time.Duration {
	if changes {
		return 2
	}
	return 0
}

func (l *observedLog) Close() error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	return l.Log.Close()
}

// Fate is what happens to the system calls of one write of the log.
type Fate struct {
	Took      time.Duration // by the sync
	throttled bool          // see Faults.Throttle
	WriteErr  error
	written   float64 // share of the data that is in the file in spite of writeErr
	SyncErr   error
	During    func() // runs between write and sync
	After     func() // runs before raft learns the result
}

// logFS opens files that meet the fate of the current write.
type logFS struct {
	vfs.FS
	log *observedLog
}

func (fs logFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	return logFile{f, fs.log}, err
}

func (fs logFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, category, opts...)
	return logFile{f, fs.log}, err
}

type logFile struct {
	vfs.File
	log *observedLog
}

func (f logFile) Write(p []byte) (int, error) { return f.write(p, f.File.Write) }

func (f logFile) WriteAt(p []byte, at int64) (int, error) {
	return f.write(p, func(p []byte) (int, error) { return f.File.WriteAt(p, at) })
}

func (f logFile) write(p []byte, write func([]byte) (int, error)) (int, error) {
	fate := &f.log.fate
	if fate.WriteErr != nil {
		p = p[:int(fate.written*float64(len(p)))]
	}
	n, err := write(slices.Clone(p)) // under the race detector, Pebble's files overwrite their argument
	return n, cmp.Or(err, fate.WriteErr)
}

func (f logFile) SyncData() error { return f.Sync() }

func (f logFile) Sync() error {
	fate := &f.log.fate
	time.Sleep(fate.Took)
	f.log.disk.Faults.wait()
	if fate.During != nil {
		fate.During()
	}
	if fate.SyncErr != nil {
		return fate.SyncErr
	}
	return f.File.Sync()
}
