// Package changelog keeps the latest changes of links in memory, for watchers. It touches no table.
package changelog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// ID identifies one change of a link by its place in the raft log, and is the same on every node. It consists of
// the index of the log entry and the number of the change within that entry, from 0. The last change of an entry
// has no number. For example, three changes in entry 42 have the IDs 42-0, 42-1 and 42. So "after 42" always means
// after all changes of entry 42.
type ID struct {
	Index uint64
	N     uint32 // lastChange if it has no number
	Log   uint32 // identifies the log, see SetLogID; 0 if unspecified
}

const lastChange = math.MaxUint32

// Through returns the ID that stands for all changes up to and including the entry at index.
func Through(index uint64) ID { return ID{Index: index, N: lastChange} }

// Compare orders the IDs of one log by their position in it.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Index, other.Index), cmp.Compare(id.N, other.N))
}

func (id ID) String() string {
	text := strconv.FormatUint(id.Index, 10)
	if id.N != lastChange {
		text += "-" + strconv.FormatUint(uint64(id.N), 10)
	}
	if id.Log != 0 {
		text += "." + strconv.FormatUint(uint64(id.Log), 36)
	}
	return text
}

// ParseID parses the output of String.
func ParseID(text string) (id ID, ok bool) {
	place, log, _ := strings.Cut(text, ".")
	index, number, numbered := strings.Cut(place, "-")
	id.Index, _ = strconv.ParseUint(index, 10, 64)
	id.N = lastChange
	if numbered {
		n, _ := strconv.ParseUint(number, 10, 32)
		id.N = uint32(n)
	}
	logID, _ := strconv.ParseUint(log, 36, 32)
	id.Log = uint32(logID)
	return id, id.String() == text && id != ID{}
}

// Kind says what happened to a link.
type Kind byte

// The kinds of changes. Their values are those of the webhook events.
const (
	Created Kind = iota + 1
	Changed      // also by a visit to a link with a visit limit
	Deleted      // by a command, or long after it expired
)

// Change is one change of a link. Link is its state right after the change, or nil if it was
// deleted.
type Change struct {
	ID   ID
	Kind Kind
	Key  string
	Link *pb.Link
}

// Log keeps the latest changes of links in memory for watchers. A slow watcher never blocks the goroutine
// that applies log entries. Instead, Log drops the oldest changes, and a watcher that still needs them gets
// ErrGone.
//
// The applying goroutine appends changes to chunks of bytes without holding the lock. Publish then makes the
// changes visible to watchers. It runs once per call of Machine.Apply, after the store has committed the
// batch. Published bytes never change.
type Log struct {
	chunk, keep int // size of a chunk in bytes, number of chunks kept

	// Owned by the applying goroutine: changes that are not published yet.
	entry  ID      // ID of the next change of the current entry
	latest int     // offset of the latest change in tail
	full   []chunk // full chunks before tail
	tail   chunk
	noted  bool   // Publish has something to do
	isCut  bool   // all earlier changes are dropped
	cutAt  uint64 // the entry after which the log starts again

	mu     sync.Mutex
	chunks []chunk       // the last one is an older state of tail, or of full[0]
	first  uint64        // number of chunks[0], counting all chunks since the start
	floor  ID            // all changes after this one are available
	upto   uint64        // index of the last published entry
	logID  uint32        // ID.Log of new changes
	moved  chan struct{} // closed by the next Publish with changes; nil if no reader waits
}

const (
	lastOfEntry = 0x80 // flag in the byte of the kind
	maxHeader   = 1 + binary.MaxVarintLen64 + 3*binary.MaxVarintLen32
)

// New returns an empty Log that records changes from the first raft log entry on. The Log stores the changes in
// chunks of chunkSize bytes. The second argument is the maximum number of chunks; beyond that, the Log drops the
// oldest chunk.
func New(chunkSize, keep int) *Log {
	return &Log{chunk: chunkSize, keep: keep, floor: Through(0)}
}

// chunk holds encoded changes: kind, index and number, then the key and the link's
// row, each with its length.
type chunk struct {
	data []byte
	last ID
}

// Add records a change made by the entry at index.
func (c *Log) Add(index uint64, kind Kind, key string, row []byte) {
	if c.entry.Index != index {
		c.entry = ID{Index: index}
	}

	if need := maxHeader + len(key) + len(row); cap(c.tail.data)-len(c.tail.data) < need {
		if len(c.tail.data) > 0 {
			c.full = append(c.full, c.tail)
		}
		c.tail.data = make([]byte, 0, max(c.chunk, need))
	}

	c.latest = len(c.tail.data)
	data := append(c.tail.data, byte(kind))
	data = binary.AppendUvarint(data, index)
	data = binary.AppendUvarint(data, uint64(c.entry.N))
	data = append(binary.AppendUvarint(data, uint64(len(key))), key...)
	c.tail.data = append(binary.AppendUvarint(data, uint64(len(row))), row...)
	c.tail.last, c.noted = c.entry, true
	c.entry.N++
}

// EndEntry marks the last change of the entry at index, if the entry has any.
func (c *Log) EndEntry(index uint64) {
	if c.entry.Index == index {
		c.tail.data[c.latest] |= lastOfEntry
	}
}

// Cut drops all changes up to the entry at index. A watcher that has not read them yet gets
// ErrGone.
func (c *Log) Cut(index uint64) {
	clear(c.full)
	c.full = c.full[:0]
	c.tail = chunk{}
	c.entry = ID{}
	c.noted = true
	c.isCut = true
	c.cutAt = index
}

// Publish makes the recorded changes visible to readers. All entries up to index must have
// been committed to the store.
func (c *Log) Publish(index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.upto = index
	if !c.noted {
		return
	}
	if c.isCut {
		c.first += uint64(len(c.chunks)) + 1 // + 1, so that a reader that waits in an empty log notices it, too
		c.chunks, c.floor = nil, Through(c.cutAt)
	}

	c.chunks = append(c.chunks[:max(len(c.chunks)-1, 0)], c.full...)
	if len(c.tail.data) > 0 {
		c.chunks = append(c.chunks, c.tail)
	}

	if over := len(c.chunks) - c.keep; over > 0 {
		c.floor = c.chunks[over-1].last
		c.chunks = slices.Delete(c.chunks, 0, over)
		c.first += uint64(over)
	}

	clear(c.full)
	c.full = c.full[:0]
	c.noted = false
	c.isCut = false
	if c.moved != nil {
		close(c.moved)
		c.moved = nil
	}
}

// LogID returns the identifier of the log. LogID and SetLogID are functions and not methods, because package
// fsm exports the type Log, and methods would become part of its API.
func LogID(c *Log) uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.logID
}

// SetLogID sets the log's identifier for the IDs of changes from now on.
func SetLogID(c *Log, logID uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logID = logID
}
