package mistakes

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strconv"
)

// keySet is a set of keys, with their issuers. A run takes two million keys of the shop, which would
// be too slow in a map. So each of those has a bit, and only the first keys of an answer keep their
// issuer.
type keySet struct {
	issuers map[string]string // key -> who issued it, and when
	shop    []uint64          // a bit for each key of the shop; see bitOf
}

// maxNamed is how many keys of one answer keep their issuer. Only the shop takes more.
const maxNamed = 2 * bufferKeys

func newKeySet() keySet {
	return keySet{issuers: map[string]string{}, shop: make([]uint64, 2*shopKeys/64)}
}

func (s keySet) clone() keySet {
	return keySet{issuers: maps.Clone(s.issuers), shop: slices.Clone(s.shop)}
}

// bitOf returns the place of a key of the shop: first the order numbers, and then the voucher codes.
func bitOf(key string) (bit int, isOfShop bool) {
	if len(key) != len(orderPrefix)+shopDigits {
		return 0, false
	}

	number, err := strconv.Atoi(key[len(orderPrefix):])
	switch key[:len(orderPrefix)] {
	case orderPrefix:
		return number, err == nil
	case giftPrefix:
		return shopKeys + number, err == nil
	}
	return 0, false
}

// add adds the keys of one answer. It returns one that the set already had, with its issuer, or "".
func (s keySet) add(issuer string, keys ...string) (repeated, firstIssuer string) {
	for i, key := range keys {
		if before, known := s.issuerOf(key); known {
			repeated, firstIssuer = key, before
			continue
		}

		bit, isOfShop := bitOf(key)
		if isOfShop {
			s.shop[bit/64] |= 1 << (bit % 64)
		}
		if !isOfShop || i < maxNamed {
			s.issuers[key] = issuer
		}
	}
	return repeated, firstIssuer
}

// issuerOf reports whether the set has a key, and says who has issued it.
func (s keySet) issuerOf(key string) (issuer string, known bool) {
	bit, isOfShop := bitOf(key)
	if isOfShop && s.shop[bit/64]&(1<<(bit%64)) == 0 {
		return "", false
	}

	if issuer, known = s.issuers[key]; !known && isOfShop {
		return "a large request of the shop", true
	}
	return issuer, known
}

// addAll adds the keys of another set.
func (s keySet) addAll(other keySet) {
	for key, issuer := range other.issuers {
		s.add(issuer, key)
	}
	for i, word := range other.shop {
		s.shop[i] |= word
	}
}

// ofShop returns the keys of one of the shop's key spaces.
func (s keySet) ofShop(space string) (keys []string) {
	prefix, words := orderPrefix, s.shop[:shopKeys/64]
	if space == giftSpace {
		prefix, words = giftPrefix, s.shop[shopKeys/64:]
	}

	for i, word := range words {
		for ; word != 0; word &= word - 1 {
			keys = append(keys, fmt.Sprintf("%s%0*d", prefix, shopDigits, 64*i+bits.TrailingZeros64(word)))
		}
	}
	return keys
}
