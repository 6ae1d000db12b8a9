package urlindex

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// urlKey returns the key of a row in link_urls. Every link can have such a row, so the hash is
// short. It is taken from a cryptographic hash, because many collisions would slow down Find.
func urlKey(url, key string) []byte {
	sum := sha256.Sum256([]byte(url))
	return append(append(make([]byte, 0, urlHashSize+len(key)), sum[:urlHashSize]...), key...)
}

const urlHashSize = 8 // bytes

// fingerprintKey returns the database key of a link's row in the URL index. It consists of the hash of the URL, a
// fingerprint of the link's settings, and the link's key. The fingerprint lets Find skip links that have the same URL
// but different settings. It has two parts: a hash of the fields that isEquivalent compares for equality, and a hash
// of the tags.
//
// The index can also hold old rows without a fingerprint, from command set 2 (an early version of the log's commands;
// see urlKey). An old row is upgraded only when a command searches for its URL. The first bit after the URL's hash
// tells the two forms apart. In a new row, the fingerprint starts there, and always sets that bit. In an old row, the
// link's key starts there, and ASCII never sets that bit.
func fingerprintKey(link *pb.Link, key string) []byte {
	kind := uint64(status(link)) << 2
	if link.ForwardQuery {
		kind |= 1
	}
	if schema.IsUsedUp(link) {
		kind |= 2
	}

	equal := append(make([]byte, 0, 64), link.Owner...)
	equal = append(equal, 0)
	for _, n := range [...]uint64{kind, uint64(link.ExpiresAt), uint64(link.NotBefore), link.MaxVisits} {
		equal = binary.AppendUvarint(equal, n)
	}

	domain, _ := schema.SplitID(key)
	equal = append(equal, domain...)
	if link.PasswordHash != "" {
		equal = append(equal, 1)
	}
	if link.Paused {
		equal = append(equal, 2)
	}

	equal = appendRules(equal, link.Rules)
	var tags uint64
	if len(link.Tags) > 0 {
		distinct := slices.Compact(slices.Sorted(slices.Values(link.Tags)))
		tags = xxhash.Sum64String(strings.Join(distinct, "\x00"))
	}

	url := sha256.Sum256([]byte(link.Url))
	row := append(make([]byte, 0, urlHashSize+equalHashSize+tagsHashSize+len(key)), url[:urlHashSize]...)
	row = binary.BigEndian.AppendUint32(row, fingerprintBit<<24|uint32(xxhash.Sum64(equal)))
	return append(binary.BigEndian.AppendUint16(row, uint16(tags)), key...)
}

const (
	equalHashSize  = 4 // bytes
	tagsHashSize   = 2
	fingerprintBit = 0x80
)

// appendRules adds rules to the input of a fingerprint. It avoids protobuf, whose encoding is
// not canonical.
func appendRules(to []byte, rules []*pb.Rule) []byte {
	for _, r := range rules {
		for _, text := range slices.Concat([]string{r.Url, r.Device}, r.Languages, r.Countries, r.Query) {
			to = append(append(to, text...), 0)
		}
		to = binary.AppendVarint(binary.AppendVarint(to, r.From), r.Before)
	}
	return to
}

func isEquivalent(link, want *pb.Link) bool {
	return link.Url == want.Url && link.Owner == want.Owner && status(link) == status(want) &&
		link.ExpiresAt == want.ExpiresAt && link.NotBefore == want.NotBefore && link.Paused == want.Paused &&
		link.ForwardQuery == want.ForwardQuery && link.MaxVisits == want.MaxVisits && !schema.IsUsedUp(link) &&
		link.PasswordHash == "" && want.PasswordHash == "" && schema.SameRules(link, want) &&
		!slices.ContainsFunc(want.Tags, func(tag string) bool { return !slices.Contains(link.Tags, tag) })
}

func status(link *pb.Link) uint32 { return cmp.Or(link.Redirect, 302) }
