package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// large is a machine with a large state. The first keys of wide have links. The key space hex consists
// of three parts: first every other key is unused, then every other one is in quarantine, and from held
// on a client has all keys.
type large struct {
	*driver
	links, held uint64
	lease       *pb.Grant // keys of wide for new links
	serial      uint64
	did         map[string]bool
	visited     []string
	tokens      []string
}

const (
	hexID, wideID = 1, 2

	heldKeys  = 12_000_000
	heldLease = 1
	leaseSize = 10_000 // size of the leases of the links' keys
)

// openLarge opens a copy of the state in dir, and creates the state first if dir does not contain it. If dir
// is "", it always creates a new one.
func openLarge(b *testing.B, dir string, links int) *large {
	if dir == "" {
		dir = b.TempDir()
	}
	l := &large{
		driver: &driver{t: b, term: 1, now: 1_000_000 * minute, node: "n1"},
		links:  uint64(links),
		did:    map[string]bool{},
	}
	l.held = 4 * l.scattered()
	made := filepath.Join(dir, fmt.Sprint("links-", links))
	if _, err := os.Stat(made); err != nil {
		check.NoError(b, os.RemoveAll(made+".new"))
		l.openDir(made + ".new")
		l.fill()
		l.close()
		check.NoError(b, os.Rename(made+".new", made))
	}
	work := check.Must(os.MkdirTemp(dir, "work-"))
	b.Cleanup(func() {
		l.close()
		os.RemoveAll(work)
	})
	check.NoError(b, copyStore(made, work))
	l.openDir(work)
	l.index = l.m.Applied()
	l.lease = l.ok(lease(wide, maxWatchedRun)).Grants[0]
	return l
}

func (l *large) openDir(dir string) {
	db, err := store.Open(store.Options{Dir: dir})
	check.NoError(l.t, err)
	l.m, err = New(db)
	check.NoError(l.t, err)
}

// copyStore makes hard links to the table files, which never change, and copies the other files.
func copyStore(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(to, strings.TrimPrefix(path, from))
		switch ext := filepath.Ext(path); {
		case entry.IsDir():
			return os.MkdirAll(target, 0o755)
		case ext == ".sst" || ext == ".blob":
			return os.Link(path, target)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(target, data, 0o644)
	})
}

func (l *large) scattered() uint64 { return l.links / 100 }

type putRow func(t store.Table, key, value []byte) error

// fill writes all rows in one entry, in key order.
func (l *large) fill() {
	spaces := testInit().Keyspaces[hexID:]
	spaces[0].Prefix = "h-" // so that no link of wide has such a key
	l.ok(cmd(&pb.InitCluster{ClusterId: "large", ReceiptSecret: testSecret, Keyspaces: spaces}))
	l.ok(raise(Version))
	keys := l.linkKeys()
	expires := func(i int) int64 { return l.now + 50*365*24*60*minute + int64(i) } // in the order of the keys
	batch := l.m.db.NewBatch()
	defer batch.Close()
	l.index++
	check.NoError(l.t, batch.Replace(l.index, l.term, func(put func(store.Table, []byte, []byte) error) error {
		l.fillKeys(put)
		link := &pb.Link{CreatedAt: l.now, Tags: []string{""}}
		for i, key := range keys {
			link.Url, link.Tags[0], link.ExpiresAt = urlOf(key), someTag(i), 0
			if i%10 == 0 {
				link.ExpiresAt = expires(i)
			}
			check.NoError(l.t, put(store.Links, key[:], check.Must(schema.Marshal(link))))
		}
		for first := range 1000 {
			for i := first; i < len(keys); i += 1000 {
				check.NoError(l.t, put(store.LinkTags, schema.TagKey(someTag(i), string(keys[i][:])), nil))
			}
		}
		for i := range l.scattered() {
			pos := 2*l.scattered() + 2*i
			check.NoError(l.t, put(store.Quarantine, binary.BigEndian.AppendUint64(schema.PositionKey(hexID, uint64(l.now)), pos), binary.BigEndian.AppendUint64(nil, pos+1)))
		}
		state := proto.CloneOf(l.m.tx.State)
		state.Links = l.links
		state.UrlsIndexed = true
		state.NextLease = heldLease + l.links/leaseSize + 1
		check.NoError(l.t, put(store.Meta, schema.StateKey, check.Must(schema.Marshal(state))))
		const urlHash = 8 // the rows are those of version 2, without a fingerprint
		urls := make([][urlHash + len(linkKey{})]byte, len(keys))
		for i, key := range keys {
			sum := sha256.Sum256([]byte(urlOf(key)))
			copy(urls[i][:], append(sum[:urlHash], key[:]...))
		}
		slices.SortFunc(urls, func(a, b [urlHash + len(linkKey{})]byte) int { return bytes.Compare(a[:], b[:]) })
		for _, key := range urls {
			check.NoError(l.t, put(store.LinkURLs, key[:], nil))
		}
		for i := 0; i < len(keys); i += 10 {
			check.NoError(l.t, put(store.LinkExpiry, schema.TimeKey(expires(i), keys[i][:]), nil))
		}
		return nil
	}))
}

func someTag(i int) string { return fmt.Sprintf("tag-%03d", i%1000) }

type linkKey [6]byte

func urlOf(key linkKey) string { return "https://www.example.com/articles/2026/" + string(key[:]) }

// linkKeys returns the first keys of wide in ascending order.
func (l *large) linkKeys() []linkKey {
	keys := make([]linkKey, 0, l.links)
	for from := uint64(0); from < l.links; from += leaseSize {
		for key := range slices.Chunk(l.perm(wide).AppendKeys(nil, from, min(leaseSize, l.links-from)), len(linkKey{})) {
			keys = append(keys, linkKey(key))
		}
	}
	slices.SortFunc(keys, func(a, b linkKey) int { return bytes.Compare(a[:], b[:]) })
	return keys
}

// fillKeys writes the key spaces and the key tables.
func (l *large) fillKeys(put putRow) {
	type run struct {
		space    uint32
		from, to uint64
		used     *pb.Used // nil for unused positions
	}
	var runs []run
	returned, leased := &pb.Used{Purpose: pb.Purpose_RETURNED, Time: l.now}, &pb.Used{
		Purpose: pb.Purpose_LEASE,
		Lease:   heldLease,
		Direct:  true,
	}
	for pos := uint64(0); pos < l.held; pos += 2 {
		one := run{hexID, pos, pos + 1, nil}
		if pos >= l.held/2 {
			one.used = returned
		}
		runs = append(runs, one, run{hexID, pos + 1, pos + 2, leased})
	}
	runs = append(runs, run{hexID, l.held, l.held + heldKeys, leased})
	for pos := uint64(0); pos < l.links; pos += leaseSize {
		runs = append(runs, run{wideID, pos, min(pos+leaseSize, l.links), &pb.Used{Purpose: pb.Purpose_LEASE, Lease: heldLease + 1 + pos/leaseSize}})
	}
	runs = append(runs, run{wideID, l.links, l.links + MaxLease, nil})
	for _, row := range check.Must(l.m.Keyspaces()) {
		for _, r := range runs {
			if r.space != row.Id {
				continue
			}
			row.HighWaterMark = r.to
			switch n := r.to - r.from; {
			case r.used == nil:
				row.Unused += n
			case r.used == returned:
				row.Returned += n
				fallthrough
			default:
				row.Used += n
				row.LeasedTo = r.to
			}
		}
		check.NoError(l.t, put(store.Keyspaces, schema.SpaceKey(row.Id), check.Must(schema.Marshal(row))))
	}
	for _, r := range runs {
		if r.used == nil {
			check.NoError(l.t, put(store.UnusedKeys, schema.PositionKey(r.space, r.from), binary.BigEndian.AppendUint64(nil, r.to)))
		}
	}
	for _, r := range runs {
		if r.used != nil {
			r.used.To, r.used.Index = r.to, l.index
			check.NoError(l.t, put(store.UsedKeys, schema.PositionKey(r.space, r.from), check.Must(schema.Marshal(r.used))))
		}
	}
}

// next returns a new number.
func (l *large) next() uint64 {
	l.serial++
	return l.serial
}

func (l *large) once(what string, do func()) {
	if !l.did[what] {
		l.did[what] = true
		do()
	}
}

// send returns the command as a front end sends it for a client with an idempotency key.
func (l *large) send(c *pb.Command) *pb.Command {
	seq := l.next()
	c.Request = &pb.RequestID{Session: 77, Seq: seq, Answered: seq - min(seq, 2*entryWork)}
	c.Idempotency = &pb.IdempotencyKey{Key: fmt.Sprintf("%064d", seq), Fingerprint: make([]byte, 16)}
	return c
}

// createLink returns a command that creates a link with a generated key.
func (l *large) createLink(link *pb.Link) *pb.Command {
	c := l.generated(wide, l.lease.Lease, l.lease.From)
	c.GetCreateLink().Link = link
	l.lease.From++
	return c
}

// someLink returns the key of a link that has not been used in the benchmark yet.
func (l *large) someLink() string { return l.key(wide, l.next()*7919%l.links) }

// taggedLinks returns a function that returns keys of links with many tags and a visit limit.
func (l *large) taggedLinks() func() string {
	var keys []string
	for range entryWork {
		keys = append(keys, l.someLink())
	}
	for part := range slices.Chunk(keys, entryWork/4) {
		var cmds []*pb.Command
		for _, key := range part {
			cmds = append(cmds, cmd(&pb.UpdateLink{
				Key:       key,
				SetTags:   true,
				Tags:      manyTags("tag"),
				MaxVisits: proto.Uint64(9),
			}))
		}
		l.apply(cmds...)
	}
	next := -1
	return func() string {
		next++
		return keys[next]
	}
}

// visitMuch fills the visit rows of links to their limits.
func (l *large) visitMuch() {
	v := &pb.Visits{Referrers: map[string]uint64{}}
	for day := range uint32(VisitDays) {
		v.Days, v.Counts = append(v.Days, day), append(v.Counts, 1000)
	}
	for i := range maxVisitNames {
		v.Referrers[fmt.Sprintf("%0*d", maxVisitName, i)] = 1000
	}
	v.Browsers, v.Systems = v.Referrers, v.Referrers
	for len(l.visited) < linksVisited {
		l.visited = append(l.visited, l.someLink())
		l.ok(addVisits(l.visited[len(l.visited)-1], v))
	}
}

// returnScattered returns a command that returns every other key of the client.
func (l *large) returnScattered() *pb.Command {
	receipt := Receipt{Space: hexID, Grants: []Grant{{Lease: heldLease, From: l.held, Count: takenKeys}}}
	var keys []string
	for pos := l.held; pos < l.held+takenKeys; pos += 2 {
		keys = append(keys, l.key(hex, pos))
	}
	l.held += takenKeys
	return returnKeys(receipt.Seal(nil, testSecret), keys...)
}

// endQuarantine returns such keys and lets their quarantine end, so that the next Lease has to move them.
func (l *large) endQuarantine() {
	l.ok(l.returnScattered())
	l.now += Quarantine.Milliseconds()
}

// newSpace returns a new key space, which has to search all links for aliases.
func (l *large) newSpace() *pb.Keyspace {
	n := l.next()
	row := &pb.Keyspace{
		Name:            fmt.Sprint("space", n),
		Alphabet:        "0123456789",
		Length:          6,
		Prefix:          fmt.Sprintf("s%d-", n),
		CaseInsensitive: true,
		PermutationKey:  testSecret,
	}
	for i := range keyspace.MaxBlocklist {
		row.Blocklist = append(row.Blocklist, fmt.Sprint("word", i))
	}
	return row
}

func (l *large) newToken() *pb.Command {
	l.tokens = append(l.tokens, fmt.Sprintf("%08d", l.next()))
	return createToken(l.tokens[len(l.tokens)-1], pb.Role_ADMIN, 0)
}

func (l *large) oldToken() *pb.Command {
	last := l.tokens[len(l.tokens)-1]
	l.tokens = l.tokens[:len(l.tokens)-1]
	return revokeToken(last)
}

func (l *large) haveTokens(count int) {
	for len(l.tokens) != count {
		var cmds []*pb.Command
		for range 1000 {
			if len(l.tokens) < count {
				cmds = append(cmds, l.newToken())
			} else if len(l.tokens) > count {
				cmds = append(cmds, l.oldToken())
			}
		}
		l.apply(cmds...)
	}
}
