package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// maxFound limits the number of links that a find_if_exists compares.
	maxFound = 100

	// indexStep is the number of links that one entry adds to the URL index, and the number of old index
	// rows that one entry rewrites.
	indexStep = 5000
)

// indexesURLs reports whether new links are added to the URL index. Its rows cost as much as the links
// themselves, so the index only exists after the first find_if_exists.
func (m *Machine) indexesURLs() bool {
	return cmdset.Of(m.tx.State) < cmdset.LazyURLIndex || m.tx.State.UrlsIndexed
}

// isURLIndexFull reports whether the URL index contains all links.
func isURLIndexFull(state *pb.ClusterState) bool {
	return cmdset.Of(state) < cmdset.LazyURLIndex || state.UrlsIndexed && state.IndexUrlsFrom == ""
}

// indexURLs adds links that are older than the URL index to it, up to indexStep per entry. It reports
// whether the index is complete.
func (m *Machine) indexURLs() (done bool, err error) {
	if isURLIndexFull(m.tx.State) {
		return true, nil
	}
	if m.entry.indexed {
		return false, nil
	}
	seen, next := 0, ""
	var rows [][]byte
	m.tx.Batch.Scan(store.Links, []byte(m.tx.State.IndexUrlsFrom), nil, func(key, value []byte) bool {
		if seen == indexStep {
			next = string(key)
			return false
		}
		seen++
		link := &pb.Link{}
		if err = proto.Unmarshal(value, link); err != nil {
			return false
		}
		if link.DeletedAt == 0 {
			rows = append(rows, m.urlRow(string(key), link))
		}
		return true
	})
	if err != nil {
		return false, err
	}
	for _, row := range rows {
		m.tx.Batch.Put(store.LinkURLs, row, nil)
	}
	m.tx.State.UrlsIndexed, m.tx.State.IndexUrlsFrom = true, next
	m.entry.indexed, m.tx.Unpublished = true, true
	return next == "", nil
}

// findLink returns an existing link that is equivalent to the wanted one, or nil. An equivalent link
// has the same domain, URL, owner, redirect status, query forwarding, rules and limits, has at least the wanted tags and no password,
// and has not reached its visit limit. If the command names an alias or a taken key, only the link
// with that key is considered.
//
// Among several links findLink prefers those with exactly the wanted tags, and then the first in key order.
// If more than maxFound links differ only in their tags, it may miss those with additional ones.
func (m *Machine) findLink(op *pb.CreateLink, want *pb.Link) (*pb.Result, error) {
	if key := op.Alias + op.TakenKey; key != "" { // at most one of the two is set
		return m.firstEquivalent(want, m.linkKey(LinkID(op.Domain, key)))
	}
	if done, err := m.indexURLs(); !done || err != nil {
		return &pb.Result{Code: pb.Code_URLS_NOT_INDEXED}, err
	}
	if !m.tx.Uses(cmdset.URLFingerprints) {
		return m.firstEquivalent(want, m.keysOf(urlKey(want.Url, ""), urlHash)...)
	}
	known, done, err := m.renewRows(want.Url)
	if !known || err != nil {
		return nil, err
	}
	start := LinkID(op.Domain, "")
	row := bytes.TrimSuffix(fingerprintKey(want, start), []byte(start))
	candidates := func(prefix []byte) []string { // the fingerprints of two domains can collide
		return slices.DeleteFunc(m.keysOf(prefix, len(row)), func(id string) bool { return schema.DomainOf(id) != schema.DomainOf(start) })
	}
	found, err := m.firstEquivalent(want, candidates(row)...)
	if found == nil && err == nil && m.tagsExist(want.Tags) {
		found, err = m.firstEquivalent(want, candidates(row[:len(row)-tagsHash])...)
	}
	if found == nil && err == nil && !done {
		return &pb.Result{Code: pb.Code_URLS_NOT_INDEXED}, nil
	}
	return found, err
}

// tagsExist reports whether every tag is used by at least one link.
func (m *Machine) tagsExist(tags []string) bool {
	return !slices.ContainsFunc(tags, func(tag string) bool {
		_, _, ok := m.tx.Batch.Ceil(store.LinkTags, schema.TagKey(tag, ""), schema.TagKey(tag, ""))
		return !ok
	})
}

// firstEquivalent returns the first of the keys whose link is equivalent to the wanted one.
func (m *Machine) firstEquivalent(want *pb.Link, keys ...string) (*pb.Result, error) {
	for _, key := range keys {
		link, _, err := m.tx.Link(key)
		if err != nil {
			return nil, err
		}
		if link != nil && equivalent(link, want) {
			return &pb.Result{Key: key, Link: link, Found: true}, nil
		}
	}
	return nil, nil
}

// keysOf returns the link keys of up to maxFound rows of the URL index with the prefix, in order. at is the
// offset of the link's key in a row.
func (m *Machine) keysOf(prefix []byte, at int) (keys []string) {
	m.tx.Batch.Scan(store.LinkURLs, prefix, nil, func(row, _ []byte) bool {
		if !bytes.HasPrefix(row, prefix) || len(keys) == maxFound {
			return false
		}
		keys = append(keys, string(row[min(at, len(row)):])) // a manipulated backup may contain a row that is too short
		return true
	})
	slices.Sort(keys)
	return keys
}

// renewRows rewrites the index rows of a URL that version 2 wrote, up to indexStep per entry. known reports
// whether any link has the URL, done whether no old rows are left.
func (m *Machine) renewRows(url string) (known, done bool, err error) {
	prefix, left := urlKey(url, ""), indexStep-m.entry.renewed
	var keys []string
	m.tx.Batch.Scan(store.LinkURLs, prefix, nil, func(row, _ []byte) bool {
		known = known || bytes.HasPrefix(row, prefix)
		if !bytes.HasPrefix(row, prefix) || len(row) > urlHash && row[urlHash] >= isFingerprint {
			return false
		}
		keys = append(keys, string(row[urlHash:]))
		return len(keys) <= left
	})
	done = len(keys) <= left
	for _, key := range keys[:min(left, len(keys))] {
		link, _, err := m.tx.Link(key)
		if err != nil {
			return false, false, err
		}
		m.tx.Batch.Delete(store.LinkURLs, urlKey(url, key))
		if link != nil {
			m.tx.Batch.Put(store.LinkURLs, fingerprintKey(link, key), nil)
		}
		m.entry.renewed++
	}
	return known, done, nil
}

// fingerprintKey is urlKey with a fingerprint between the URL's hash and the link's key, so that findLink can
// skip links that differ. The fingerprint consists of two hashes: one of the fields that equivalent compares
// for equality, and one of the tags. Rows of version 2 have no fingerprint until a command looks for their
// URL. The first bit tells the two apart: it is set in a fingerprint, but never in a key, which is ASCII.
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
	domain, _ := SplitID(key)
	equal = append(equal, domain...)
	if link.PasswordHash != "" {
		equal = append(equal, 1)
	}
	equal = appendRules(equal, link.Rules)
	var tags uint64
	if len(link.Tags) > 0 {
		distinct := slices.Compact(slices.Sorted(slices.Values(link.Tags)))
		tags = xxhash.Sum64String(strings.Join(distinct, "\x00"))
	}
	url := sha256.Sum256([]byte(link.Url))
	row := append(make([]byte, 0, urlHash+equalHash+tagsHash+len(key)), url[:urlHash]...)
	row = binary.BigEndian.AppendUint32(row, isFingerprint<<24|uint32(xxhash.Sum64(equal)))
	return append(binary.BigEndian.AppendUint16(row, uint16(tags)), key...)
}

const (
	equalHash     = 4 // bytes
	tagsHash      = 2
	isFingerprint = 0x80
)

// urlRow returns the key of a link's row in the URL index.
func (m *Machine) urlRow(key string, link *pb.Link) []byte {
	if m.tx.Uses(cmdset.URLFingerprints) {
		return fingerprintKey(link, key)
	}
	return urlKey(link.Url, key)
}

// deleteURL deletes the link's row from the URL index, no matter which version wrote it.
func (m *Machine) deleteURL(key string, link *pb.Link) {
	m.tx.Batch.Delete(store.LinkURLs, urlKey(link.Url, key))
	if m.tx.Uses(cmdset.URLFingerprints) {
		m.tx.Batch.Delete(store.LinkURLs, fingerprintKey(link, key))
	}
}

func equivalent(link, want *pb.Link) bool {
	return link.Url == want.Url && link.Owner == want.Owner && status(link) == status(want) &&
		link.ExpiresAt == want.ExpiresAt && link.NotBefore == want.NotBefore &&
		link.ForwardQuery == want.ForwardQuery && link.MaxVisits == want.MaxVisits && !schema.IsUsedUp(link) &&
		link.PasswordHash == "" && want.PasswordHash == "" && SameRules(link, want) &&
		!slices.ContainsFunc(want.Tags, func(tag string) bool { return !slices.Contains(link.Tags, tag) })
}

func status(link *pb.Link) uint32 {
	if link.Redirect == 0 {
		return 302
	}
	return link.Redirect
}

// HasURL reports whether a link may have the URL.
func (m *Machine) HasURL(url string) (found bool, err error) {
	if !m.urlsIndexed.Load() {
		return true, nil
	}
	prefix := urlKey(url, "")
	err = m.db.Scan(store.LinkURLs, prefix, nil, func(key, _ []byte) bool {
		found = bytes.HasPrefix(key, prefix)
		return false
	})
	return found, err
}
