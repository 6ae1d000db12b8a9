package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// How the rows of each table are keyed:
//
//	table               key                                              value
//	meta                "state"                                          pb.ClusterState
//	meta                "staged"                                         pb.Staged
//	meta                "restores"                                       pb.RestoreJobs
//	staging             part (8 bytes)                                   a part of a backup
//	keyspaces           id (4)                                           pb.Keyspace
//	unused_keys         id, first position (8)                           end of the run (8)
//	skipped_keys        id, first position                               end of the run
//	used_keys           id, first position                               pb.Used
//	quarantine          id, end of the quarantine (8), first position    end of the run
//	links               key                                              pb.Link
//	link_tags           tag, 0, key                                      -
//	link_urls           start of the URL's SHA-256 (8), fingerprint (6), key   -
//	link_expiry         time (8), key                                    -
//	link_visits         key                                              pb.Visits
//	link_visits         0, domain                                        pb.Visits to unknown keys
//	visit_sums          0                                                oldest slot of the journal (1)
//	visit_sums          1, slot (1)                                      changes of sums
//	visit_sums          2, length, tag, domain                           a tally
//	link_lists          0, index (1)                                     pb.IndexBuild
//	link_lists          index, [length, owner or tag], [rank (8)], key   -
//	link_lists          index, tag                                       number of links (varint)
//	owners              name                                             pb.Owner
//	domains             name                                             pb.Domain
//	nodes               node id                                          pb.Node
//	tokens              token id                                         pb.Token
//	webhooks            0, id, 0                                         pb.Webhook
//	webhooks            1, id, 0, position (8)                           pb.WebhookEvent
//	webhooks            2, id, 0, period (8), key                        pb.WebhookVisits
//	sessions            session (8)                                      pb.Session
//	requests            session, log index (8), part (0 or 1)            pb.Answers
//	idempotency         idempotency key                                  pb.IdempotencyRecord
//	idempotency_expiry  time, idempotency key                            -
//
// The key of a link is its ID, see linkid.go. In an index per domain, the domain and a 0 follow the index.
// Numbers are big-endian, so that rows are ordered by number. Runs are half-open: the end is the first
// position after the run.
var stateRow = []byte("state")

func spaceKey(id uint32) []byte { return binary.BigEndian.AppendUint32(nil, id) }

func positionKey(id uint32, pos uint64) []byte {
	return binary.BigEndian.AppendUint64(spaceKey(id), pos)
}

func quarantineKey(id uint32, until int64, pos uint64) []byte {
	return binary.BigEndian.AppendUint64(positionKey(id, uint64(until)), pos)
}

func timeKey(t int64, rest []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(t)), rest...)
}

func requestKey(session, index uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, session), index)
}

func tagKey(tag, key string) []byte {
	return append(append([]byte(tag), 0), key...)
}

// urlKey returns the key of a row in link_urls. Every link can have such a row, so the hash is short. It is
// taken from a cryptographic hash, because many collisions would slow down findLink.
func urlKey(url, key string) []byte {
	sum := sha256.Sum256([]byte(url))
	return append(append(make([]byte, 0, urlHash+len(key)), sum[:urlHash]...), key...)
}

const urlHash = 8 // bytes

// scanRows decodes all rows of a table in order and calls fn for each.
func scanRows[T any, M interface {
	*T
	proto.Message
}](db *store.DB, t store.Table, fn func(key []byte, row M) error) error {
	var failed error
	err := db.Scan(t, nil, nil, func(key, value []byte) bool {
		row := M(new(T))
		if err := proto.Unmarshal(value, row); err != nil {
			failed = fmt.Errorf("table %s: %w", t, err)
		} else {
			failed = fn(key, row)
		}
		return failed == nil
	})
	if err != nil {
		return err
	}
	return failed
}

// getRow decodes a row into row, or returns false if there is none. If a row cannot be decoded, the store is
// damaged and the machine stops.
func (m *Machine) getRow(t store.Table, key []byte, row proto.Message) (bool, error) {
	value, ok := m.batch.Get(t, key)
	if !ok {
		return false, m.batch.Err()
	}
	if err := proto.Unmarshal(value, row); err != nil {
		return false, fmt.Errorf("table %s: %w", t, err)
	}
	return true, nil
}

// dueRows returns the first keys, up to limit, of a table that is ordered by time. They are those of time by or earlier.
func (m *Machine) dueRows(t store.Table, by int64, limit int) (keys [][]byte) {
	if by < 0 {
		return nil
	}
	m.batch.Scan(t, nil, timeKey(by+1, nil), func(key, _ []byte) bool {
		keys = append(keys, slices.Clone(key))
		return len(keys) < limit
	})
	return keys
}

// unused returns the table unused_keys of one key space.
func (m *Machine) unused(s *space) keyspace.Set {
	return keyspace.NewSet(unusedRows{m.batch, store.UnusedKeys, s.row.Id})
}

// skipped returns the table skipped_keys of one key space: the positions that jumps have passed and that were never
// leased. Aliases may have been claimed among them.
func (m *Machine) skipped(s *space) keyspace.Set {
	return keyspace.NewSet(unusedRows{m.batch, store.SkippedKeys, s.row.Id})
}

// used returns the table used_keys of one key space.
func (m *Machine) used(s *space) keyspace.Table[*pb.Used] {
	return keyspace.NewTable(m.usedRows(s))
}

func (m *Machine) usedRows(s *space) keyspace.Rows[*pb.Used] {
	return usedRows{m, s.row.Id}
}

// expect stops the machine if ok is false: the key tables contradict each other, and
// continuing could issue a key twice.
func (m *Machine) expect(ok bool, s *space, run keyspace.Run, found string) {
	if !ok && m.damage == nil {
		m.damage = fmt.Errorf("%w: positions %d to %d of %q are %s", ErrDamaged, run.From, run.To-1, s.row.Name, found)
	}
}

// unusedRows implements the rows of a keyspace.Set in the store.
type unusedRows struct {
	batch *store.Batch
	table store.Table
	space uint32
}

func (r unusedRows) Floor(pos uint64) (keyspace.Run, struct{}, bool) {
	return unusedRow(r.batch.Floor(r.table, spaceKey(r.space), positionKey(r.space, pos)))
}

func (r unusedRows) Ceil(pos uint64) (keyspace.Run, struct{}, bool) {
	return unusedRow(r.batch.Ceil(r.table, spaceKey(r.space), positionKey(r.space, pos)))
}

func (r unusedRows) Put(run keyspace.Run, _ struct{}) {
	r.batch.Put(r.table, positionKey(r.space, run.From), binary.BigEndian.AppendUint64(nil, run.To))
}

func (r unusedRows) Delete(from uint64) {
	r.batch.Delete(r.table, positionKey(r.space, from))
}

func unusedRow(key, value []byte, ok bool) (keyspace.Run, struct{}, bool) {
	if !ok {
		return keyspace.Run{}, struct{}{}, false
	}
	return keyspace.Run{From: binary.BigEndian.Uint64(key[4:]), To: binary.BigEndian.Uint64(value)}, struct{}{}, true
}

// usedRows implements the rows of a keyspace.Table in the store.
type usedRows struct {
	m     *Machine
	space uint32
}

func (r usedRows) Floor(pos uint64) (keyspace.Run, *pb.Used, bool) {
	return usedRow(r.m.batch.Floor(store.UsedKeys, spaceKey(r.space), positionKey(r.space, pos)))
}

func (r usedRows) Ceil(pos uint64) (keyspace.Run, *pb.Used, bool) {
	return usedRow(r.m.batch.Ceil(store.UsedKeys, spaceKey(r.space), positionKey(r.space, pos)))
}

func (r usedRows) Put(run keyspace.Run, used *pb.Used) {
	r.changed(run.From)
	row := proto.CloneOf(used) // both parts of a split row share their value
	row.To = run.To
	r.m.put(store.UsedKeys, positionKey(r.space, run.From), row)
}

func (r usedRows) Delete(from uint64) {
	r.changed(from)
	r.m.batch.Delete(store.UsedKeys, positionKey(r.space, from))
}

// changed drops the cached lease row if it starts at from: every change of a row writes or deletes
// it at its first position.
func (r usedRows) changed(from uint64) {
	if last := &r.m.lastLease; last.space != nil && last.space.row.Id == r.space && last.run.From == from {
		*last = leaseRow{}
	}
}

func usedRow(key, value []byte, ok bool) (keyspace.Run, *pb.Used, bool) {
	if !ok {
		return keyspace.Run{}, nil, false
	}
	row := &pb.Used{}
	if err := proto.Unmarshal(value, row); err != nil {
		// The store verifies its checksums, so the row was written in this form.
		panic(fmt.Sprintf("used_keys row at %x: %v", key, err))
	}
	return keyspace.Run{From: binary.BigEndian.Uint64(key[4:]), To: row.To}, row, true
}
