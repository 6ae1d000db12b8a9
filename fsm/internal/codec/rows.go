package codec

// IsLiveLink reports whether a row of the table links is well-formed and not a tombstone. It does not allocate.
func IsLiveLink(row []byte) bool {
	r := reader{rest: row}
	for r.next() {
		if r.tag == 4<<3|varint && r.number != 0 { // deleted_at
			return false
		}
	}
	return !r.failed
}
