package disk

import (
	"bytes"
	"fmt"
	"hash/crc32"
)

// checksumStart is the text that introduces the last field of a JSON file. That field holds the checksum of the
// bytes before it. The files need a checksum, because JSON with a flipped bit is often still valid, but has a wrong
// index or id. Older releases ignore the extra field.
const checksumStart = ",\n  \"crc32\": "

// WithChecksum adds a checksum to a JSON object that has at least one member.
func WithChecksum(object []byte) []byte {
	members := bytes.TrimSpace(bytes.TrimSuffix(object, []byte("}")))
	return append(bytes.Clone(members), checksumOf(members)...)
}

// HasChecksum reports whether a file is the result of WithChecksum. Older releases write no checksum.
func HasChecksum(file []byte) bool { return bytes.Contains(file, []byte(checksumStart)) }

// FailsChecksum reports whether the result of WithChecksum has changed. A file without a checksum, as older
// releases write it, passes.
func FailsChecksum(file []byte) bool {
	at := bytes.LastIndex(file, []byte(checksumStart))
	return at >= 0 && string(file[at:]) != checksumOf(file[:at])
}

// checksumOf returns the end of a file with these members.
func checksumOf(members []byte) string {
	return fmt.Sprintf("%s\"%08x\"\n}\n", checksumStart, crc32.ChecksumIEEE(members))
}
