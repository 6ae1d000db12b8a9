package raftlog

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/hashicorp/raft"
)

// Hash identifies an entry. Its index and term are not enough, because the copies of a data directory
// can go through the same terms.
func Hash(entry *raft.Log) []byte {
	sum := sha256.New()
	sum.Write(binary.BigEndian.AppendUint64(nil, entry.Term))
	sum.Write(entry.Data)
	return sum.Sum(nil)
}
