package keyfile

import (
	"maps"
	"slices"
)

// minPaddedKeys is the number of integers that show that a key space has grown to their length.
const minPaddedKeys = 10

// longerKeys counts the keys of lengths that the key space has not reached, by their number of extra characters.
type longerKeys map[int]*keysOfLength

type keysOfLength struct {
	count     int
	firstPair Entry // the first key that can also be read as two keys
}

func (l longerKeys) add(f Form, key Entry) {
	extra := f.extraLength(key.Text)
	if extra <= 0 {
		return
	}

	if l[extra] == nil {
		l[extra] = &keysOfLength{}
	}
	keys := l[extra]
	keys.count++
	if keys.firstPair.Text == "" && f.mayBeTwoKeys(key.Text) {
		keys.firstPair = key
	}
}

func (l longerKeys) count() (sum int) {
	for _, keys := range l {
		sum += keys.count
	}
	return sum
}

// joined looks among the file's overlong keys for an entry that is probably two keys run together. It returns an entry
// that can be split into two keys, and whose length the key space is unlikely to have reached.
//
// A length is unlikely if the file skips a shorter length. A key space grows by one character at a time, so if keys of
// 6 and 12 digits were in use, the file would also have keys of 7 to 11 digits.
//
// Keys that are stored as integers lack their leading zeros, so two of them can join without such a gap: 999995 and 2
// make 9999952. For integers, a length is therefore also unlikely if fewer than minPaddedKeys keys have it.
func (l longerKeys) joined(f Form) (_ Entry, ok bool) {
	for i, extra := range slices.Sorted(maps.Keys(l)) {
		keys := l[extra]
		isUnlikely := extra != i+1 || f.padsZeros && keys.count < minPaddedKeys
		if isUnlikely && keys.firstPair.Text != "" {
			return keys.firstPair, true
		}
	}
	return Entry{}, false
}

// mayBeTwoKeys reports whether a text consists of two keys, or of numbers that are too short for keys. A
// word, such as the alias of a link, does not count.
func (f Form) mayBeTwoKeys(text string) bool {
	isEntry := func(part string) bool { return f.fits(f.pad(part)) || f.isTooShort(part) }
	for i := 1; i < len(text); i++ {
		if isEntry(text[:i]) && isEntry(text[i:]) {
			return !f.isRatherAWord(text)
		}
	}
	return false
}
