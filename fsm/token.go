package fsm

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The text of a token is "kgs_", an id that finds its row, "_" and a secret. The row contains the secret's
// SHA-256. A plain hash is sufficient because nobody can guess 32 random bytes.
const (
	tokenPrefix   = "kgs_"
	tokenIDLength = 8
	tokenSecret   = 32 // bytes
	tokenLength   = len(tokenPrefix) + tokenIDLength + 1 + (tokenSecret*8+5)/6
)

// NewToken returns a new random token. The machine itself never calls it.
func NewToken() (text string) {
	var secret [tokenSecret]byte
	rand.Read(secret[:])
	id := make([]byte, 0, tokenIDLength)
	var b [1]byte
	for len(id) < tokenIDLength {
		rand.Read(b[:])
		if n := int(b[0] & 63); n < len(keyspace.Base62) { // otherwise some characters would be more likely
			id = append(id, keyspace.Base62[n])
		}
	}
	return tokenPrefix + string(id) + "_" + base64.RawURLEncoding.EncodeToString(secret[:])
}

// ParseToken returns the id of a token and the hash of its secret. ok is false if text is not a token.
func ParseToken(text string) (id string, hash [sha256.Size]byte, ok bool) {
	const end = len(tokenPrefix) + tokenIDLength
	if len(text) != tokenLength || text[:len(tokenPrefix)] != tokenPrefix || text[end] != '_' || !isTokenID(text[len(tokenPrefix):end]) {
		return "", hash, false
	}
	var secret [tokenLength - end - 1]byte // avoids a copy on the heap
	copy(secret[:], text[end+1:])
	return text[len(tokenPrefix):end], sha256.Sum256(secret[:]), true
}

func isTokenID(id string) bool {
	return len(id) == tokenIDLength && strings.Trim(id, keyspace.Base62) == ""
}

// Bearer is the identity and the rights of a client with a token.
type Bearer struct {
	Role     pb.Role // NO_ROLE if the token is not valid
	Owner    string  // the owner of the links that the client creates, see owners.go
	MaxLinks uint64  // 0 means no limit
	Domain   string  // the only domain that the client may use; "" means all
}

// Authenticate returns the bearer of a token at a time in Unix milliseconds, or the zero Bearer if the
// token is not valid. If known is false, this node has no token with this id, but a node with a more
// recent state may have it.
func (m *Machine) Authenticate(text string, now int64) (b Bearer, known bool) {
	id, hash, ok := ParseToken(text)
	if !ok {
		return Bearer{}, true
	}
	m.mu.RLock()
	row := m.published.tokens[id]
	m.mu.RUnlock()
	if row == nil {
		return Bearer{}, false
	}
	if subtle.ConstantTimeCompare(row.Hash, hash[:]) == 0 || tokenExpired(row, now) {
		return Bearer{}, true
	}
	return Bearer{row.Role, cmp.Or(row.Name, id), row.MaxLinks, row.Domain}, true
}

// HasToken reports whether the token with this id is valid at a time in Unix milliseconds.
func (m *Machine) HasToken(id string, now int64) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	row := m.published.tokens[id]
	return row != nil && !tokenExpired(row, now)
}

// IdentifiedToken is a token's row with its id. The row must not be modified.
type IdentifiedToken struct {
	ID string
	*pb.Token
}

// Tokens returns all tokens, including expired ones, from the oldest to the newest.
func (m *Machine) Tokens() []IdentifiedToken {
	m.mu.RLock()
	defer m.mu.RUnlock()
	tokens := make([]IdentifiedToken, 0, len(m.published.tokens))
	for id, row := range m.published.tokens {
		tokens = append(tokens, IdentifiedToken{id, row})
	}
	slices.SortFunc(tokens, func(a, b IdentifiedToken) int {
		return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.ID, b.ID))
	})
	return tokens
}

// HasAdmin reports whether any admin token is valid at a time in Unix milliseconds.
func (m *Machine) HasAdmin(now int64) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return hasAdmin(m.published.tokens, "", now)
}
