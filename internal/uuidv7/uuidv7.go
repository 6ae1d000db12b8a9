// Package uuidv7 makes the idempotency keys of the Go client and the load generator.
//
// A version 7 UUID (RFC 9562) begins with a timestamp, so new keys sort after old keys. That makes it cheap for a node
// to check whether it has seen an idempotency key. The store keeps its records in sorted files, and a new key lies
// outside the range of the files with older records, so the lookup skips those files. A random key would fall into the
// range of nearly every file.
package uuidv7

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"time"
)

// New returns a new UUID, such as 01a5fe3c-9b21-7d40-8c55-0f6e1b9a7d23. Its 74 random bits make it unique,
// so a wrong clock does no harm.
func New() string {
	return at(time.Now())
}

func at(now time.Time) string {
	var id [16]byte
	binary.BigEndian.PutUint64(id[:], uint64(now.UnixMilli())<<16)
	rand.Read(id[6:])
	id[6] = 0x70 | id[6]&0x0f // the version
	id[8] = 0x80 | id[8]&0x3f // the variant

	digits := hex.EncodeToString(id[:])
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}
