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

// joined returns an entry of the file that is probably two keys run together, such as 123456654321 in a key space of
// 6 digits.
//
// Such an entry could also be one valid key, because a key space moves on to longer keys when it runs out. But keys
// grow by one digit at a time: if keys of 12 digits were in use, the file would also have keys of 7 to 11 digits. So
// joined reports the entry only if the file lacks one of those lengths.
//
// That test is not enough if the keys were stored as integers, and lost their leading zeros. For example, 999995 and 2
// (the key 000002) run together as 9999952. That entry has 7 digits, so no length is missing. For such files, joined
// also reports an entry if its length is rare: fewer than minPaddedKeys entries have that length.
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
