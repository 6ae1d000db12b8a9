package tokens

import (
	"bytes"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// The table ended_tokens remembers tokens that were revoked or have expired. This matters for supplied tokens, whose
// text an admin or a script chooses instead of letting kgs generate it. A setup script may supply the same token at
// every run. Without the table, the next run would make a revoked token valid again.
//
// The table has four ring buffers, one for each combination of revoked or expired with supplied or generated. Each
// ring has maxEnded slots, and a full ring overwrites its oldest token. Separate rings keep frequent tokens from
// pushing out important ones. For example, a program may get a new generated token every minute, but the cluster
// still remembers a supplied token that an admin revoked.
//
// The tokens of sign-in sessions are not remembered, because no script can have supplied them.
const maxEnded = 10_000

// ending is the reason why a token was deleted, and the first byte of its ring's key. The second
// byte is 1 for supplied tokens.
type ending byte

const (
	asRevoked ending = iota
	asExpired
)

const ringKeySize = 2

func ringKey(why ending, supplied bool) []byte {
	if supplied {
		return []byte{byte(why), 1}
	}
	return []byte{byte(why), 0}
}

// ringEnd returns the first key after the rows of a ring.
func ringEnd(ring []byte) []byte { return []byte{ring[0], ring[1] + 1} }

// loadEnded adds the ended tokens to the filter.
func (t *Table) loadEnded(db *store.DB) error {
	return db.Scan(store.EndedTokens, nil, nil, func(key, value []byte) bool {
		if len(key) > ringKeySize {
			t.known.count(string(value[:idLength]), value[idLength:], 1)
		}
		return true
	})
}

// remember adds a token to its ring. The row with the key of the ring alone has the next slot.
func (t *Table) remember(id string, row *pb.Token, why ending) {
	if isSession(row) || !t.tx.Uses(cmdset.SuppliedTokens) {
		return
	}

	ring := ringKey(why, row.Supplied)
	var slot uint16
	if next, ok := t.tx.Batch.Get(store.EndedTokens, ring); ok {
		slot = binary.BigEndian.Uint16(next)
	}

	key := binary.BigEndian.AppendUint16(ring, slot)
	if oldest, ok := t.tx.Batch.Get(store.EndedTokens, key); ok {
		t.known.count(string(oldest[:idLength]), oldest[idLength:], -1)
	}

	t.known.count(id, row.Hash, 1)
	t.tx.Batch.Put(store.EndedTokens, key, append([]byte(id), row.Hash...))
	t.tx.Batch.Put(store.EndedTokens, ring, binary.BigEndian.AppendUint16(nil, (slot+1)%maxEnded))
}

// endedSearch looks for an ended token that has the id or the secret of a supplied token.
type endedSearch struct {
	id      string
	hash    []byte
	refused *pb.Result // nil until a token is found
}

// visit takes a row of ended_tokens, and reports whether the search continues.
func (s *endedSearch) visit(key, value []byte) bool {
	if len(key) == ringKeySize {
		return true // the next slot of a ring
	}

	id, hash := value[:idLength], value[idLength:]
	switch {
	case bytes.Equal(hash, s.hash) && ending(key[0]) == asRevoked:
		s.refused = refusal.New(pb.Code_TOKEN_REVOKED, "%s", id)
		return false
	case bytes.Equal(hash, s.hash):
		s.refused = refusal.New(pb.Code_TOKEN_EXPIRED, "%s", id)
		return false
	case string(id) == s.id:
		// The leader knows the token of a request only by its id. With a new token under this id, it
		// would accept the old token's changes from a node that lags.
		s.refused = refusal.New(pb.Code_TOKEN_EXISTS, "an earlier token had the id %s", id)
	}
	return true
}

// refuseEnded refuses a supplied token that has the id or the secret of a remembered one.
func (t *Table) refuseEnded(op *pb.CreateToken) *pb.Result {
	search := endedSearch{id: op.Id, hash: op.Hash}
	t.tx.Batch.Scan(store.EndedTokens, nil, nil, search.visit)
	return search.refused
}

// WasRevoked reports whether the state remembers that the token with this text was revoked.
func WasRevoked(db *store.DB, text string) (bool, error) {
	id, hash, ok := Parse(text)
	if !ok {
		return false, nil
	}

	search := endedSearch{id: id, hash: hash[:]}
	err := db.Scan(store.EndedTokens, nil, nil, search.visit)
	return search.refused.GetCode() == pb.Code_TOKEN_REVOKED, err
}
