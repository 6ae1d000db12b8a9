package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// store is a log of format 2 or 3 (see layout.go). Each of its files records something about the others, so that
// the node notices a lost or outdated file:
//
//   - The write-ahead log records that a ballot file (term and vote) exists.
//   - The ballot file records the id of its write-ahead log, and how long that log was at the time.
//   - The last-write file records the latest write to each of the two.
type store struct {
	*wal.Log
	ballots   *ballots // nil in format 2
	lastWrite *lastWriteFile
}

// reaches checks that the write-ahead log is the one that a file has seen, and has not lost its
// end since.
func (s *store) reaches(seen progress, witness string) error {
	switch id, batch := s.Progress(); {
	case id != seen.Log:
		return fmt.Errorf("%w: %s belongs to another log", ErrCorrupt, witness)
	case batch < seen.Batch:
		return fmt.Errorf("%w: it ends with batch %d, but %s says that batch %d was on the disk", ErrCorrupt, batch, witness, seen.Batch)
	}
	return nil
}

// openBallots opens term and vote if the log has format 3. seen is the content of the last-write file.
func (s *store) openBallots(dir string, seen progress) error {
	path := filepath.Join(dir, ballotName)
	last, err := readBallot(path)
	switch {
	case err != nil:
		return err
	case last == nil && s.Paired():
		return errMissing(path)
	case last == nil:
		return nil
	case last.Progress.Ballot < seen.Ballot:
		return fmt.Errorf("%w: %s has lost its latest term or vote", ErrCorrupt, path)
	}

	if err := s.reaches(last.Progress, path); err != nil || !s.Paired() { // without the record, pair was interrupted
		return err
	}

	s.ballots, err = openBallots(path, last)
	return err
}

// pair changes format 2 to format 3. The record in the write-ahead log decides: until it is
// there, term and vote in the write-ahead log count, and any program may change them.
func (s *store) pair(dir string) error {
	if s.ballots != nil {
		return nil
	}

	first := &ballot{s.progress(), map[string][]byte{}}
	for _, key := range [][]byte{CurrentTermKey, VoteTermKey, voteCandidateKey} {
		if value, err := s.Log.Get(key); err == nil { // the only error is that there is none
			first.Values[string(key)] = value
		}
	}

	path := filepath.Join(dir, ballotName)
	err := createBallots(path, first)
	if err == nil {
		s.ballots, err = openBallots(path, first)
	}
	if err != nil {
		return err
	}
	return s.afterWrite(s.Pair())
}

func (s *store) progress() (now progress) {
	now.Log, now.Batch = s.Progress()
	if s.ballots != nil {
		now.Ballot = s.ballots.last.Load().Progress.Ballot
	}
	return now
}

// afterWrite updates the last-write file if a write succeeded, and returns the write's error.
func (s *store) afterWrite(err error) error {
	if err == nil {
		s.lastWrite.write(s.progress)
	}
	return err
}

// StoreLog stores an entry.
func (s *store) StoreLog(entry *raft.Log) error { return s.afterWrite(s.Log.StoreLog(entry)) }

// StoreLogs stores entries.
func (s *store) StoreLogs(entries []*raft.Log) error { return s.afterWrite(s.Log.StoreLogs(entries)) }

// DeleteRange deletes the entries from first to last.
func (s *store) DeleteRange(first, last uint64) error {
	return s.afterWrite(s.Log.DeleteRange(first, last))
}

// Set stores a value.
func (s *store) Set(key, value []byte) error { return s.SetAll(map[string][]byte{string(key): value}) }

// SetUint64 stores a number.
func (s *store) SetUint64(key []byte, value uint64) error { return s.Set(key, wal.Number(value)) }

// SetAll stores values, all or none. Either all of them belong to the ballot, or none does.
func (s *store) SetAll(values map[string][]byte) error {
	for key := range values {
		if s.ballots != nil && inBallot(key) {
			return s.afterWrite(s.ballots.set(values, s.progress().Batch))
		}
	}
	return s.afterWrite(s.Log.SetAll(values))
}

// Get returns a value.
func (s *store) Get(key []byte) ([]byte, error) {
	if s.ballots == nil || !inBallot(string(key)) {
		return s.Log.Get(key)
	}
	value, ok := s.ballots.last.Load().Values[string(key)]
	if !ok {
		return nil, raftboltdb.ErrKeyNotFound
	}
	return bytes.Clone(value), nil
}

// GetUint64 returns a number.
func (s *store) GetUint64(key []byte) (number uint64, err error) {
	value, err := s.Get(key)
	if err == nil {
		_, err = binary.Decode(value, binary.LittleEndian, &number)
	}
	return number, err
}

// Close closes the files. Writes in progress end first.
func (s *store) Close() error {
	err := s.Log.Close()
	if s.ballots != nil {
		err = errors.Join(err, s.ballots.db.Close())
	}
	return errors.Join(err, s.lastWrite.close())
}
