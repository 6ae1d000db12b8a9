package raftnet

import "github.com/hashicorp/raft"

// Watch wraps raft's log, so that the transport knows what raft stores. The transport learns of new entries before
// they are stored, so that they travel to the followers during the write. It learns of a member list after the
// write, and before raft adopts the list (lists.go). refused is called when entries could not be stored.
func (t *Transport) Watch(log raft.LogStore, refused func()) raft.LogStore {
	return watchedLog{log, t, refused}
}

type watchedLog struct {
	raft.LogStore
	transport *Transport
	refused   func()
}

// StoreLog is only called by raft's bootstrap.
func (l watchedLog) StoreLog(entry *raft.Log) error {
	err := l.LogStore.StoreLog(entry)
	l.transport.noteListsIn([]*raft.Log{entry}, err == nil)
	return err
}

func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	t := l.transport
	t.storing(entries)

	err := l.LogStore.StoreLogs(copyEntries(entries))

	t.noteListsIn(entries, err == nil)
	t.writing.Store(false)
	if err != nil {
		l.refused()
	}
	return err
}

func (l watchedLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	if err == nil {
		l.transport.noteRead(entry)
	}
	return err
}

// storing must be called before raft's entries are written.
func (t *Transport) storing(entries []*raft.Log) {
	t.writing.Store(true)
	if len(entries) > 0 {
		t.pipelines.storing(entries)
		t.idle.stored(entries[len(entries)-1].Index)
	}
}

// copyEntries returns copies of the entries, so that the originals can be garbage collected. On a leader, each
// original is embedded in a larger struct, the future that raft.Apply returns, which also holds the results of the
// entry's commands. The underlying log may cache the entries, and a cached original would keep all of that in
// memory.
func copyEntries(entries []*raft.Log) []*raft.Log {
	copies := make([]raft.Log, len(entries))
	own := make([]*raft.Log, len(entries))
	for i, e := range entries {
		copies[i] = *e
		own[i] = &copies[i]
	}
	return own
}
