package refmodel

import (
	"maps"
	"regexp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	maxTokens         = 10_000
	maxTokenName      = 256
	maxTokenKeyspaces = 32
	maxTokenTTL       = 100 * 365 * 24 * hour
)

var tokenID = regexp.MustCompile("^[0-9A-Za-z]{8}$")

func (m *Model) createToken(op *pb.CreateToken) *pb.Result {
	for _, name := range op.Keyspaces() {
		if name != "" && m.Space(name) == nil {
			return code(pb.Code_KEYSPACE_NOT_FOUND)
		}
	}
	if !m.isValidToken(op) || !m.limitsFitRole(op) {
		return code(pb.Code_INVALID)
	}
	if op.Supplied {
		if r := m.supplyKnown(op); r != nil {
			return r
		}
	}
	if m.Tokens[op.Id] != nil {
		return code(pb.Code_INVALID)
	}
	if !m.hasDomain(op.Domain) {
		return code(pb.Code_DOMAIN_NOT_FOUND)
	}

	left := m.tokensBeside(op)
	if countLike(left, op) >= maxTokens {
		return code(pb.Code_TOO_MANY_TOKENS)
	}

	for _, id := range slices.Sorted(maps.Keys(m.Tokens)) {
		if left[id] == nil {
			m.rememberToken(id, true)
		}
	}

	t := newToken(op, m.State.Clock)
	left[op.Id] = t
	m.Tokens = left

	told := proto.CloneOf(t)
	told.Hash = nil
	return &pb.Result{Token: told}
}

func newToken(op *pb.CreateToken, now int64) *pb.Token {
	t := &pb.Token{
		Hash:          op.Hash,
		Role:          op.Role,
		Name:          op.Name,
		CreatedAt:     now,
		MaxLinks:      op.MaxLinks,
		Domain:        op.Domain,
		Keyspace:      op.Keyspace,
		MoreKeyspaces: op.MoreKeyspaces,
		Checkout:      op.Checkout,
		Person:        op.Person,
		Supplied:      op.Supplied,
	}
	if op.Ttl != 0 {
		t.ExpiresAt = now + op.Ttl
	}
	return t
}

// isValidToken reports whether the fields of a new token are within their bounds.
func (m *Model) isValidToken(op *pb.CreateToken) bool {
	if op.Person != "" && (op.Name == "" || op.Ttl == 0 || len(op.Person) > maxTokenName || op.Supplied) {
		return false
	}

	hasSecret := tokenID.MatchString(op.Id) && len(op.Hash) == 32
	hasRole := op.Role >= pb.Role_READ && op.Role <= m.lastRole()
	ttlFits := op.Ttl >= 0 && op.Ttl <= maxTokenTTL
	return hasSecret && hasRole && ttlFits && len(op.Name) <= maxTokenName
}

// limitsFitRole reports whether the role can be limited to the key space, checkout or domain.
func (m *Model) limitsFitRole(op *pb.CreateToken) bool {
	names := op.Keyspaces()
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	usesKeys := op.Role == pb.Role_KEYS || op.Role == pb.Role_WRITE && m.since(21)
	switch {
	case len(names) > maxTokenKeyspaces, slices.Contains(names, ""), !slices.Equal(names, distinct):
		return false
	case op.Keyspace != "" && op.Role != pb.Role_READ && !usesKeys:
		return false
	case op.Checkout && (op.Keyspace == "" || !usesKeys):
		return false
	}
	return op.Domain == "" || op.Role != pb.Role_ADMIN && op.Role != pb.Role_MONITOR
}

// tokensBeside returns the tokens that remain if a new one is created.
func (m *Model) tokensBeside(op *pb.CreateToken) map[string]*pb.Token {
	left := maps.Clone(m.Tokens)
	maps.DeleteFunc(left, func(_ string, t *pb.Token) bool {
		return t.ExpiresAt != 0 && t.ExpiresAt <= m.sweepBy()
	})
	if op.Person != "" {
		endSessions(left, op.Name)
	}
	if countLike(left, op) >= maxTokens {
		maps.DeleteFunc(left, func(_ string, t *pb.Token) bool { return !m.valid(t) })
	}
	return left
}

func (m *Model) valid(t *pb.Token) bool {
	return t.ExpiresAt == 0 || t.ExpiresAt > m.now()
}

func (m *Model) revokeToken(id string) *pb.Result {
	t := m.Tokens[id]
	if t == nil {
		return code(pb.Code_TOKEN_NOT_FOUND)
	}

	admins := 0
	for _, other := range m.Tokens {
		if other.Role == pb.Role_ADMIN && other.Person == "" && m.valid(other) {
			admins++
		}
	}

	if t.Role == pb.Role_ADMIN && t.Person == "" && m.valid(t) && admins == 1 {
		return code(pb.Code_LAST_ADMIN)
	}

	m.rememberToken(id, false)
	delete(m.Tokens, id)
	return &pb.Result{}
}
