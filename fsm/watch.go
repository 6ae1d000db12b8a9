package fsm

import "github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"

// ChangeID is the position of a link's change in the log, and the same on every node. Its fields
// and methods are:
//
//	Index uint64 // the log index of the entry that made the change
//	N     uint32 // its number in that entry, from 0; math.MaxUint32 for the entry's last change
//	Log   uint32 // identifies the cluster's log; 0 if unspecified
//
//	Compare(other ChangeID) int // orders the IDs of one log
//	String() string             // the text that ParseChangeID reads
type ChangeID = changelog.ID

// Through returns the ID that stands for all changes up to and including the entry at index.
func Through(index uint64) ChangeID { return changelog.Through(index) }

// ParseChangeID parses the output of String.
func ParseChangeID(text string) (id ChangeID, ok bool) { return changelog.ParseID(text) }

// ChangeKind says what happened to a link.
type ChangeKind = changelog.Kind

// The kinds of changes.
const (
	LinkCreated = changelog.Created
	LinkChanged = changelog.Changed // also by a visit to a link with a visit limit
	LinkDeleted = changelog.Deleted // by a command, or long after it expired
)

// Change is one change of a link. Its fields are:
//
//	ID   ChangeID   // where it is in the log
//	Kind ChangeKind // what happened
//	Key  string     // the key of the link
//	Link *pb.Link   // the link right after the change; nil if it was deleted
type Change = changelog.Change

// ChangeLog keeps the latest changes of links in memory for watchers. It has no public fields.
// One goroutine calls these methods:
//
//	// Add records a change that the entry at index has made.
//	Add(index uint64, kind ChangeKind, key string, row []byte)
//
//	EndEntry(index uint64) // marks the last change of the entry at index
//	Cut(index uint64)      // drops all changes up to the entry at index
//	Publish(index uint64)  // makes the changes visible, once the store has committed up to index
//
// Any goroutine may call Watch. The watcher reads every change after the given one, or with the
// zero ID, from the next change on. Watch fails if the log no longer has all of these.
//
//	Watch(after ChangeID) (*LinkWatch, error)
type ChangeLog = changelog.Log

// The size of a ChangeLog: 8 MiB in total, about 90,000 new links.
const changeChunkSize, changeChunksKept = 32 << 10, 256

// NewChangeLog returns an empty log, which has all changes from the first entry on.
func NewChangeLog() *ChangeLog { return changelog.New(changeChunkSize, changeChunksKept) }

// LinkWatch reads the changes of links in order. It is not safe for concurrent use. It has no
// public fields, and these methods:
//
//	// Next returns the next changes, or a channel that is closed when there are some. It fails
//	// if the next changes have been dropped.
//	Next() (changes []Change, more <-chan struct{}, err error)
//
//	// After returns the ID up to which Next has returned all changes.
//	After() ChangeID
type LinkWatch = changelog.Watcher

// ErrWatchGone means that this node no longer has all of the requested changes.
var ErrWatchGone = changelog.ErrGone

// Watch returns a LinkWatch that reads every change after the given one, once and in the order
// of the log. With the zero ChangeID it starts with the next change. It returns ErrWatchGone if
// this node does not have all of these changes.
func (m *Machine) Watch(after ChangeID) (*LinkWatch, error) { return m.changes.Watch(after) }

// IsOfAnotherLog reports whether the change was made in a log, or a part of one, that this
// cluster does not have, or does not have yet.
func (m *Machine) IsOfAnotherLog(id ChangeID) bool {
	return id.Log != 0 && id.Log != changelog.LogID(m.changes)
}
