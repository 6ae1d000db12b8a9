package client

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
)

// Every version of a backup starts with backupMagic, a u32 version and the u32 size of its
// header, and ends with the SHA-256 of all earlier bytes.
const (
	backupMagic = "kgsbackp"
	backupStart = len(backupMagic) + 4 + 4
)

var errNoBackup = errors.New("the response is not a backup: check that the address leads to a kgs node")

// backupEnd is a writer that checks whether the bytes written to it are a complete backup, which ends with its
// checksum.
//
// HTTP does not always reveal a truncated download: if a proxy speaks HTTP/1.0 to the node, a response that breaks off
// may look complete.
type backupEnd struct {
	start []byte // the first backupStart bytes
	tail  []byte // the last sha256.Size bytes, which sum lacks
	sum   hash.Hash
	size  int64
}

func newBackupEnd() *backupEnd { return &backupEnd{sum: sha256.New()} }

// Write fails as soon as the data cannot be a backup.
func (b *backupEnd) Write(p []byte) (int, error) {
	b.start = append(b.start, p[:min(len(p), backupStart-len(b.start))]...)
	if n := min(len(b.start), len(backupMagic)); string(b.start[:n]) != backupMagic[:n] {
		return 0, errNoBackup
	}
	b.size += int64(len(p))
	b.tail = append(b.tail, p...)
	if n := len(b.tail) - sha256.Size; n > 0 {
		b.sum.Write(b.tail[:n])
		b.tail = append(b.tail[:0], b.tail[n:]...)
	}
	return len(p), nil
}

// check returns an error unless the backup is whole.
func (b *backupEnd) check() error {
	// The header is also followed by the SHA-256 of all earlier bytes, so a backup must be
	// longer than that.
	if !b.endsWithSum() || b.size <= b.headerEnd() {
		return fmt.Errorf("the backup is incomplete or damaged: its %d bytes do not end with their checksum; try again", b.size)
	}
	return nil
}

// checkHeader returns an error unless the data is a whole header, and no more.
func (b *backupEnd) checkHeader() error {
	if !b.endsWithSum() || b.size != b.headerEnd() {
		return fmt.Errorf("the response of %d bytes is not the header of a backup; try again", b.size)
	}
	return nil
}

func (b *backupEnd) endsWithSum() bool {
	return len(b.start) == backupStart && bytes.Equal(b.tail, b.sum.Sum(nil))
}

// headerEnd returns the offset after the header's checksum. It needs the whole start.
func (b *backupEnd) headerEnd() int64 {
	return int64(backupStart) + int64(binary.BigEndian.Uint32(b.start[backupStart-4:])) + sha256.Size
}
