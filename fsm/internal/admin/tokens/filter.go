package tokens

// filter counts the ids of all current and ended tokens, and the first bytes of their hashes. A new token
// has neither, so supplying it needs no search of the tables, during which all writes would wait.
type filter map[filterKey]int32

type filterKey [idLength]byte

func filterKeyOf[Text string | []byte](text Text) (key filterKey) {
	copy(key[:], text)
	return key
}

// count adds a token to the filter if delta is 1, and removes it if delta is -1.
func (f filter) count(id string, hash []byte, delta int32) {
	for _, key := range []filterKey{filterKeyOf(id), filterKeyOf(hash)} {
		f[key] += delta
		if f[key] == 0 {
			delete(f, key)
		}
	}
}

// mayHave reports false if no token has the id or the hash.
func (f filter) mayHave(id string, hash []byte) bool {
	return f[filterKeyOf(id)] > 0 || f[filterKeyOf(hash)] > 0
}
