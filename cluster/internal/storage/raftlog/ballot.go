package raftlog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"
)

// ballot holds raft's term and vote for a log of format 3 (see layout.go). A vote consists of two values, its term
// and its candidate. A crash must leave both values or neither, but raft-boltdb writes only one key per
// transaction. So the whole ballot is stored as a single value. The value has a checksum, because bbolt does not
// checksum its data.
type ballot struct {
	Progress progress          // with this ballot; the first one has the number 0
	Values   map[string][]byte // by raft's keys
}

var (
	ballotKey    = []byte("Ballot")
	ballotBucket = []byte("conf") // where raft-boltdb keeps stable values
)

// inBallot reports whether a stable value belongs to the ballot.
func inBallot(key string) bool {
	return key == string(CurrentTermKey) || key == string(VoteTermKey) || key == string(voteCandidateKey)
}

func (b *ballot) storeIn(db Log) error {
	data, err := json.Marshal(b)
	if err != nil {
		return err
	}
	return db.Set(ballotKey, appendChecksum(data))
}

// readBallot returns the ballot in a file, or nil if the file is missing or empty. It changes
// nothing.
func readBallot(path string) (b *ballot, err error) {
	err = viewBolt(path, func(tx *bbolt.Tx) error {
		if bucket := tx.Bucket(ballotBucket); bucket != nil {
			if data, ok := cutChecksum(bucket.Get(ballotKey)); ok && json.Unmarshal(data, &b) == nil {
				return nil
			}
		}
		return fmt.Errorf("%w: term and vote in %s cannot be read", ErrCorrupt, path)
	})
	return b, err
}

// createBallots creates a file with its first ballot. The file gets its name when it is complete.
func createBallots(path string, first *ballot) error {
	tmp := path + ".tmp"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := openBoltFile(tmp)
	if err != nil {
		return err
	}
	if err := errors.Join(first.storeIn(db), db.Close()); err != nil {
		return err
	}
	return os.Rename(tmp, path) // openBallots syncs the directory
}

// ballots is the open file of the ballot.
type ballots struct {
	writing sync.Mutex
	db      *boltLog
	last    atomic.Pointer[ballot] // it is on the disk
}

// openBallots opens a file that contains the given ballot.
func openBallots(path string, last *ballot) (*ballots, error) {
	db, err := openBoltFile(path)
	if err != nil {
		return nil, err
	}
	b := &ballots{db: db}
	b.last.Store(last)
	return b, nil
}

// set atomically stores the given values, such as raft's term and vote, together with the sequence number of the
// write-ahead log's latest write (the parameter batch). If the write-ahead log ends before that write at a later
// start, the node knows that the log has lost entries.
//
// If no value changes, set writes nothing, because a bbolt commit costs two syncs. That case is common: raft stores
// the same term again at its start, and when a candidate loses an election.
func (b *ballots) set(values map[string][]byte, batch uint64) error {
	b.writing.Lock()
	defer b.writing.Unlock()

	last := b.last.Load()
	next := &ballot{progress{
		Log:    last.Progress.Log,
		Batch:  batch,
		Ballot: last.Progress.Ballot + 1,
	}, map[string][]byte{}}

	maps.Copy(next.Values, last.Values)
	for key, value := range values {
		next.Values[key] = bytes.Clone(value)
	}

	if maps.EqualFunc(next.Values, last.Values, bytes.Equal) {
		return nil
	}
	if err := next.storeIn(b.db); err != nil {
		return err
	}

	b.last.Store(next)
	return nil
}
