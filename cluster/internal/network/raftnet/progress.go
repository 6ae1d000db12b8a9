package raftnet

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Phase is a step in the transfer of a snapshot. With a large state, each can take minutes.
type Phase uint8

// The phases, in their order. Heartbeats carry these numbers.
const (
	NoTransfer Phase = iota
	Measuring        // the leader takes a checkpoint, or scans its rows for the size of the stream
	Copying          // the stream goes into a file of the receiver
	Installing       // the receiver builds its state from that file
	CatchingUp       // the leader sends the log that follows the snapshot
)

// Progress says how far the transfer of a snapshot has come.
type Progress struct {
	Phase Phase
	Count int64 // the bytes that are done; while catching up, the log entries that are left
	Total int64 // the size of the stream; 0 if this node cannot tell how much of the phase is done
}

// String describes the progress to an admin.
func (p Progress) String() string {
	var text string
	switch p.Phase {
	case Measuring:
		text = fmt.Sprintf("measuring it on the leader, %s so far", humanize.Bytes(uint64(p.Count)))
	case Copying:
		text = "copying it"
	case Installing:
		text = "installing it"
	case CatchingUp:
		text = fmt.Sprintf("applying the writes since then, %s log entries left", humanize.Comma(int64(p.Count)))
	default:
		return "no transfer"
	}

	if p.Total > 0 {
		text += fmt.Sprintf(", %d%% of %s", 100*p.Count/p.Total, humanize.Bytes(uint64(p.Total)))
	}
	return fmt.Sprintf("step %d of %d, %s", p.Phase, CatchingUp, text)
}

// progressPrefix begins the progress in a heartbeat. Only the leader knows of the first and the last phase,
// so it tells the receiver. The progress uses the same free field as partial, which older releases ignore.
const progressPrefix = 1

// withProgress returns a copy of a heartbeat that carries p.
func withProgress(heartbeat raft.AppendEntriesRequest, p Progress) *raft.AppendEntriesRequest {
	//lint:ignore SA1019 see IsPartial
	heartbeat.Leader = binary.AppendUvarint([]byte{progressPrefix, byte(p.Phase)}, uint64(p.Count))
	return &heartbeat
}

// progressIn returns the progress that a heartbeat carries, or the zero value.
func progressIn(heartbeat *raft.AppendEntriesRequest) Progress {
	//lint:ignore SA1019 see IsPartial
	field := heartbeat.Leader
	if len(field) < 3 || field[0] != progressPrefix {
		return Progress{}
	}

	count, _ := binary.Uvarint(field[2:])
	return Progress{Phase: Phase(field[1]), Count: int64(count)}
}

// progressInterval is the time between two log lines about the same phase.
const progressInterval = 30 * time.Second

// tracker holds the progress of one side of a transfer, and logs it. It is safe for concurrent use.
type tracker struct {
	log     hclog.Logger
	message string

	mu       sync.Mutex
	progress Progress
	updated  time.Time
	logged   time.Time
}

// set records the progress. It logs each new phase, and repeats a long one.
func (t *tracker) set(p Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()

	isDue := p.Phase != t.progress.Phase || time.Since(t.logged) >= progressInterval
	t.progress = p
	t.updated = time.Now()
	if isDue && p.Phase != NoTransfer {
		t.logged = t.updated
		t.log.Info(t.message, "progress", p.String())
	}
}

// get returns the progress, and how long ago it was set.
func (t *tracker) get() (Progress, time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress, time.Since(t.updated)
}

// countingReader reports the number of bytes read so far after each read. An error of report ends
// the stream.
type countingReader struct {
	io.Reader
	report func(bytes int64) error
	bytes  int64
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes += int64(n)
	if err := r.report(r.bytes); err != nil {
		return 0, err
	}
	return n, err
}
