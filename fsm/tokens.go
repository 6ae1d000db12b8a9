package fsm

import (
	"crypto/sha256"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// MaxTokens limits the number of valid tokens: every node keeps them in memory.
	MaxTokens = 10_000
	// MaxTokenName is the maximum length of a token's name in bytes.
	MaxTokenName = 256
	// MaxTokenTTL is the longest TTL of a token. A TTL of 0 means that it never expires.
	MaxTokenTTL = 100 * 365 * 24 * time.Hour
)

func (m *Machine) loadTokens() error {
	m.tokens = map[string]*pb.Token{}
	return schema.ScanRows(m.db, store.Tokens, func(id []byte, row *pb.Token) error {
		m.tokens[string(id)] = row
		return nil
	})
}

// createToken adds a token. The client has generated its id and secret.
func (m *Machine) createToken(op *pb.CreateToken) *pb.Result {
	_, known := pb.Role_name[int32(op.Role)]
	switch {
	case !isTokenID(op.Id) || len(op.Hash) != sha256.Size:
		return refusal.New(pb.Code_INVALID, "a token needs an id and the hash of its secret")
	case !known || op.Role == pb.Role_NO_ROLE:
		return refusal.New(pb.Code_INVALID, "a token without a role")
	case len(op.Name) > MaxTokenName || op.Ttl < 0 || op.Ttl > MaxTokenTTL.Milliseconds():
		return refusal.New(pb.Code_INVALID, "a token's name has at most %d bytes, its time is 0 to %s", MaxTokenName, MaxTokenTTL)
	case op.Domain != "" && op.Role == pb.Role_ADMIN:
		return refusal.New(pb.Code_INVALID, "an admin token that is limited to a domain")
	case m.tokens[op.Id] != nil:
		return refusal.New(pb.Code_INVALID, "there is a token %s", op.Id)
	}
	if refused := m.needDomain(op.Domain); refused != nil {
		return refused
	}
	if m.sweepTokens(m.tx.SweepBy()); len(m.tokens) >= MaxTokens {
		m.sweepTokens(m.tx.Now())
	}
	if len(m.tokens) >= MaxTokens {
		return refusal.New(pb.Code_TOO_MANY_TOKENS, "there are %d", MaxTokens)
	}
	row := &pb.Token{Hash: op.Hash, Role: op.Role, Name: op.Name, CreatedAt: m.tx.State.Clock, MaxLinks: op.MaxLinks, Domain: op.Domain}
	if op.Ttl > 0 {
		row.ExpiresAt = m.tx.State.Clock + op.Ttl
	}
	m.tx.Put(store.Tokens, []byte(op.Id), row)
	m.tokens[op.Id] = row
	m.tx.Unpublished = true
	public := proto.CloneOf(row)
	public.Hash = nil
	return &pb.Result{Token: public}
}

// sweepTokens deletes the tokens that had expired at a time. It does not search twice during an entry.
func (m *Machine) sweepTokens(by int64) {
	if by <= m.entry.tokensSwept {
		return
	}
	m.entry.tokensSwept = by
	var ids []string
	for id, row := range m.tokens {
		if tokenExpired(row, by) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		m.deleteToken(id)
	}
}

func tokenExpired(row *pb.Token, clock int64) bool {
	return row.ExpiresAt != 0 && row.ExpiresAt <= clock
}

func (m *Machine) deleteToken(id string) {
	m.tx.Batch.Delete(store.Tokens, []byte(id))
	delete(m.tokens, id)
	m.tx.Unpublished = true
}

// revokeToken deletes a token, unless it is the last valid admin token.
func (m *Machine) revokeToken(op *pb.RevokeToken) *pb.Result {
	row := m.tokens[op.Id]
	if row == nil {
		return refusal.New(pb.Code_TOKEN_NOT_FOUND, "%s", op.Id)
	}
	if isAdmin(row, m.tx.Now()) && !hasAdmin(m.tokens, op.Id, m.tx.Now()) {
		return refusal.New(pb.Code_LAST_ADMIN, "%s", op.Id)
	}
	m.deleteToken(op.Id)
	return &pb.Result{}
}

func (m *Machine) requireTokens(op *pb.RequireTokens) *pb.Result {
	m.tx.State.TokensRequired = op.Required
	m.tx.Unpublished = true
	return &pb.Result{}
}

// TokensRequired reports whether every front end of the cluster requires tokens.
func (m *Machine) TokensRequired() bool { return m.tokensRequired.Load() }

func isAdmin(row *pb.Token, clock int64) bool {
	return row.Role == pb.Role_ADMIN && !tokenExpired(row, clock)
}

// hasAdmin reports whether there is a valid admin token, not counting the one with the id except.
func hasAdmin(tokens map[string]*pb.Token, except string, clock int64) bool {
	for id, row := range tokens {
		if id != except && isAdmin(row, clock) {
			return true
		}
	}
	return false
}
