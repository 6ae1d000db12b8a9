package sim

import (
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
	voteTermKey  = "LastVoteTerm"
	candidateKey = "LastVoteCand"
)

// observedLog is the product's write-ahead log on a simulated disk. It decides the fate of each
// write, and reports the result to the disk's mirror. Reads go to the files.
type observedLog struct {
	cluster.Log
	disk *disk
	// turn is held during a write. Virtual time would stop while another write waits for the
	// log's own mutex.
	turn chan struct{}
	fate fate // of the write that holds turn
}

// OpenLog implements cluster.Disk.
func (d *disk) OpenLog(dir string) (_ cluster.Log, err error) {
	l := &observedLog{disk: d, turn: make(chan struct{}, 1)}
	if l.Log, err = cluster.OpenLog(logFS{d.files, l}, dir, segmentBytes); err != nil {
		return nil, err
	}
	return l, d.log.load(l.Log)
}

// write runs one write of the log, and then done if it has succeeded.
func (l *observedLog) write(kind writeKind, do func() error, done func()) error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	l.fate = l.disk.faults.draw(kind)
	l.disk.faults.wait()
	err := do()
	if err == nil {
		done()
	}
	if l.fate.after != nil {
		l.fate.after()
	}
	return err
}

func (l *observedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *observedLog) StoreLogs(entries []*raft.Log) error {
	kind := entryWrite
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration }) {
		kind = membersWrite
	}
	return l.write(kind, func() error { return l.Log.StoreLogs(entries) }, func() { l.disk.log.store(entries) })
}

func (l *observedLog) DeleteRange(from, to uint64) error {
	kind := compaction
	if last, _ := l.LastIndex(); to >= last {
		kind = truncation
	}
	return l.write(kind, func() error {
		if kind == compaction { // first, because a crash must not lose committed entries for the judges
			index, term := l.disk.newestSnapshot()
			l.disk.log.compact(to, index, term)
		}
		return l.Log.DeleteRange(from, to)
	}, func() {
		if kind == truncation {
			l.disk.log.truncate(from)
		}
	})
}

func (l *observedLog) Set(key, value []byte) error {
	return l.set(string(key), func() error { return l.Log.Set(key, value) })
}

func (l *observedLog) SetUint64(key []byte, value uint64) error {
	return l.set(string(key), func() error { return l.Log.SetUint64(key, value) })
}

// SetAll passes on what the node uses to store a vote in one write.
func (l *observedLog) SetAll(values map[string][]byte) error {
	return l.set(candidateKey, func() error {
		return l.Log.(interface{ SetAll(map[string][]byte) error }).SetAll(values)
	})
}

func (l *observedLog) set(key string, do func() error) error {
	kind := noteWrite
	switch key {
	case termKey:
		kind = termWrite
	case voteTermKey, candidateKey:
		kind = voteWrite
	}
	return l.write(kind, do, func() { l.disk.log.vote(ballotOf(l.Log)) })
}

func (l *observedLog) Close() error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	return l.Log.Close()
}

// fate is what happens to the system calls of one write of the log.
type fate struct {
	took     time.Duration // by the sync
	writeErr error
	written  float64 // share of the data that is in the file in spite of writeErr
	syncErr  error
	during   func() // runs between write and sync
	after    func() // runs before raft learns the result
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
	if fate.writeErr != nil {
		p = p[:int(fate.written*float64(len(p)))]
	}
	n, err := write(slices.Clone(p)) // under the race detector, Pebble's files overwrite their argument
	return n, cmp.Or(err, fate.writeErr)
}

func (f logFile) SyncData() error { return f.Sync() }

func (f logFile) Sync() error {
	fate := &f.log.fate
	time.Sleep(fate.took)
	f.log.disk.faults.wait()
	if fate.during != nil {
		fate.during()
	}
	if fate.syncErr != nil {
		return fate.syncErr
	}
	return f.File.Sync()
}
