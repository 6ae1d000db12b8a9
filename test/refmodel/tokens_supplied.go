package refmodel

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const maxEndedTokens = 10_000 // of each kind

type endedKind struct{ expired, supplied bool }

type endedToken struct{ id, hash string }

// rememberToken is called for each token that is deleted.
func (m *Model) rememberToken(id string, expired bool) {
	t := m.Tokens[id]
	if !m.since(19) || t.Person != "" {
		return
	}

	kind := endedKind{expired, t.Supplied}
	all := append(m.endedTokens[kind], endedToken{id, string(t.Hash)})
	m.endedTokens[kind] = all[max(0, len(all)-maxEndedTokens):]
}

// restoreRevoked deletes the tokens that a backup lists as revoked, and remembers the newest that fit.
func (m *Model) restoreRevoked(listed []*pb.RevokedToken) {
	if !m.since(20) {
		return
	}

	for _, id := range slices.Sorted(maps.Keys(m.Tokens)) {
		if slices.ContainsFunc(listed, func(t *pb.RevokedToken) bool { return bytes.Equal(t.Hash, m.Tokens[id].Hash) }) {
			m.rememberToken(id, false)
			delete(m.Tokens, id)
		}
	}

	known := map[string]bool{}
	for _, t := range slices.Concat(m.endedTokens[endedKind{}], m.endedTokens[endedKind{supplied: true}]) {
		known[t.hash] = true
	}

	added := map[endedKind][]endedToken{} // newest first
	for _, t := range slices.Backward(listed) {
		kind := endedKind{supplied: t.Supplied}
		if !known[string(t.Hash)] && len(m.endedTokens[kind])+len(added[kind]) < maxEndedTokens {
			known[string(t.Hash)] = true
			added[kind] = append(added[kind], endedToken{t.Id, string(t.Hash)})
		}
	}

	for kind, tokens := range added {
		slices.Reverse(tokens)
		m.endedTokens[kind] = slices.Concat(m.endedTokens[kind], tokens)
	}
}

// supplyKnown returns nil if no token has, or has had, the id or the secret.
func (m *Model) supplyKnown(op *pb.CreateToken) *pb.Result {
	if t := m.Tokens[op.Id]; t != nil {
		return m.supplyAgain(op, t)
	}
	for _, t := range m.Tokens {
		if bytes.Equal(t.Hash, op.Hash) {
			return code(pb.Code_TOKEN_EXISTS)
		}
	}

	var revoked, expired, idUsed bool
	for kind, all := range m.endedTokens {
		for _, t := range all {
			revoked = revoked || t.hash == string(op.Hash) && !kind.expired
			expired = expired || t.hash == string(op.Hash) && kind.expired
			idUsed = idUsed || t.id == op.Id
		}
	}

	switch {
	case revoked:
		return code(pb.Code_TOKEN_REVOKED)
	case expired:
		return code(pb.Code_TOKEN_EXPIRED)
	case idUsed:
		return code(pb.Code_TOKEN_EXISTS)
	}
	return nil
}

func (m *Model) supplyAgain(op *pb.CreateToken, t *pb.Token) *pb.Result {
	if bytes.Equal(t.Hash, op.Hash) && !m.valid(t) {
		return code(pb.Code_TOKEN_EXPIRED)
	}

	has, wanted := proto.CloneOf(t), newToken(op, t.CreatedAt)
	has.Supplied = true
	if !proto.Equal(has, wanted) {
		return code(pb.Code_TOKEN_EXISTS)
	}

	m.Tokens[op.Id] = has
	wanted.Hash = nil
	return &pb.Result{Token: wanted, Found: true}
}

func (l *loader) endedTokens() error {
	next := map[endedKind]int{}
	err := each(l.rows, store.EndedTokens, nil, func(key, value []byte) error {
		kind := endedKind{key[0] == 1, key[1] == 1}
		if len(key) == 2 {
			next[kind] = int(binary.BigEndian.Uint16(value))
			return nil
		}

		ring := l.Model.endedTokens[kind]
		if int(binary.BigEndian.Uint16(key[2:])) != len(ring) {
			return fmt.Errorf("the slot before it is empty")
		}
		l.Model.endedTokens[kind] = append(ring, endedToken{string(value[:8]), string(value[8:])})
		return nil
	})
	if err != nil {
		return err
	}

	for kind, ring := range l.Model.endedTokens {
		if len(ring) < maxEndedTokens && next[kind] != len(ring) {
			return fmt.Errorf("a ring of ended_tokens has %d tokens, but its next slot is %d", len(ring), next[kind])
		}
		l.Model.endedTokens[kind] = slices.Concat(ring[next[kind]:], ring[:next[kind]])
	}
	return nil
}
