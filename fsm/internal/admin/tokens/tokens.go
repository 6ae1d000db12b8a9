// Package tokens keeps the table tokens, and authenticates clients. It also sets the field
// TokensRequired of the cluster's state.
//
// A token that has expired has no effect: it counts neither towards Max nor as an admin token.
// A later Create deletes its row. Revoking a token deletes its row at once.
//
// A session is the token of a person who has signed in. Sessions have their own limits, and are
// never admin tokens.
package tokens

import (
	"crypto/sha256"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// Max limits the number of valid tokens: every node keeps them in memory.
	Max = 10_000
	// MaxName is the maximum length of a token's name in bytes.
	MaxName = 256
	// MaxTTL is the longest TTL of a token. A TTL of 0 means that it never expires.
	MaxTTL = 100 * 365 * 24 * time.Hour
)

// Table is the table tokens in memory. It belongs to the applying goroutine, but any goroutine
// may call Published.
type Table struct {
	tx         *txn.Txn
	needDomain func(name string) *pb.Result
	rows       map[string]*pb.Token // by id; rows are replaced, not modified, because readers share them
	sessions   int                  // how many of the rows are sessions
	swept      int64                // the current entry has deleted the tokens that had expired at this time
	published  atomic.Pointer[Set]
}

// New returns a Table that has yet to be loaded. needDomain refuses a domain that does not exist.
func New(tx *txn.Txn, needDomain func(name string) *pb.Result) *Table {
	return &Table{tx: tx, needDomain: needDomain}
}

// StartEntry must be called before the commands of each entry.
func (t *Table) StartEntry() { t.swept = 0 }

// Load reads the table.
func (t *Table) Load(db *store.DB) error {
	t.rows, t.sessions = map[string]*pb.Token{}, 0
	return schema.ScanRows(db, store.Tokens, func(id []byte, row *pb.Token) error {
		t.rows[string(id)] = row
		if isSession(row) {
			t.sessions++
		}
		return nil
	})
}

// Create adds a token. The client has generated its id and secret.
func (t *Table) Create(op *pb.CreateToken) *pb.Result {
	if refused := t.refuseInvalid(op); refused != nil {
		return refused
	}
	if t.rows[op.Id] != nil {
		return refusal.New(pb.Code_INVALID, "there is a token %s", op.Id)
	}
	if refused := t.needDomain(op.Domain); refused != nil {
		return refused
	}
	if refused := t.makeRoom(op); refused != nil {
		return refused
	}

	row := newRow(op, t.tx.State.Clock)
	t.add(op.Id, row)

	public := proto.CloneOf(row)
	public.Hash = nil
	return &pb.Result{Token: public}
}

// refuseInvalid refuses a token whose fields are out of bounds, or do not fit together.
func (t *Table) refuseInvalid(op *pb.CreateToken) *pb.Result {
	switch {
	case !isID(op.Id) || len(op.Hash) != sha256.Size:
		return refusal.New(pb.Code_INVALID, "a token needs an id and the hash of its secret")
	case !t.isRole(op.Role):
		return refusal.New(pb.Code_INVALID, "a token without a role")
	case len(op.Name) > MaxName || op.Ttl < 0 || op.Ttl > MaxTTL.Milliseconds():
		return refusal.New(pb.Code_INVALID, "a token's name has at most %d bytes, its time is 0 to %s", MaxName, MaxTTL)
	case op.Domain != "" && op.Role == pb.Role_ADMIN:
		return refusal.New(pb.Code_INVALID, "an admin token that is limited to a domain")
	case op.Person != "" && (op.Name == "" || op.Ttl == 0 || len(op.Person) > MaxName):
		return refusal.New(pb.Code_INVALID, "a session needs a name and a TTL, and its person has at most %d bytes", MaxName)
	case op.Keyspace != "" && op.Role != pb.Role_READ && op.Role != pb.Role_KEYS:
		return refusal.New(pb.Code_INVALID, "a token that is limited to a key space needs the role read or keys")
	case op.Checkout && (op.Keyspace == "" || op.Role != pb.Role_KEYS):
		return refusal.New(pb.Code_INVALID, "a token for a checkout needs a key space and the role keys")
	}
	return nil
}

// isRole reports whether a role exists in the command set that the cluster uses.
func (t *Table) isRole(role pb.Role) bool {
	if role == pb.Role_EDITOR {
		return t.tx.Uses(cmdset.Editors)
	}
	_, known := pb.Role_name[int32(role)]
	return known && role != pb.Role_NO_ROLE
}

func newRow(op *pb.CreateToken, clock int64) *pb.Token {
	row := &pb.Token{
		Hash:      op.Hash,
		Role:      op.Role,
		Name:      op.Name,
		CreatedAt: clock,
		MaxLinks:  op.MaxLinks,
		Domain:    op.Domain,
		Keyspace:  op.Keyspace,
		Checkout:  op.Checkout,
		Person:    op.Person,
	}
	if op.Ttl > 0 {
		row.ExpiresAt = clock + op.Ttl
	}
	return row
}

func (t *Table) add(id string, row *pb.Token) {
	if isSession(row) {
		t.sessions++
	}
	t.tx.Put(store.Tokens, []byte(id), row)
	t.rows[id] = row
	t.tx.Unpublished = true
}

// sweep deletes the tokens that had expired at a time. It does not search twice during an entry.
func (t *Table) sweep(by int64) {
	if by <= t.swept {
		return
	}
	t.swept = by
	for _, id := range t.find(func(row *pb.Token) bool { return isExpired(row, by) }) {
		t.delete(id)
	}
}

func isExpired(row *pb.Token, clock int64) bool {
	return row.ExpiresAt != 0 && row.ExpiresAt <= clock
}

func (t *Table) delete(id string) {
	if isSession(t.rows[id]) {
		t.sessions--
	}
	t.tx.Batch.Delete(store.Tokens, []byte(id))
	delete(t.rows, id)
	t.tx.Unpublished = true
}

// Revoke deletes a token, unless it is the last valid admin token.
func (t *Table) Revoke(op *pb.RevokeToken) *pb.Result {
	row := t.rows[op.Id]
	if row == nil {
		return refusal.New(pb.Code_TOKEN_NOT_FOUND, "%s", op.Id)
	}
	if isAdmin(row, t.tx.Now()) && !hasAdmin(t.rows, op.Id, t.tx.Now()) {
		return refusal.New(pb.Code_LAST_ADMIN, "%s", op.Id)
	}
	t.delete(op.Id)
	return &pb.Result{}
}

// Require sets whether every front end requires tokens.
func (t *Table) Require(op *pb.RequireTokens) *pb.Result {
	t.tx.State.TokensRequired = op.Required
	t.tx.Unpublished = true
	return &pb.Result{}
}

// isAdmin does not count sessions: they end soon, and nobody gets a new one while the identity
// provider is down.
func isAdmin(row *pb.Token, clock int64) bool {
	return row.Role == pb.Role_ADMIN && !isSession(row) && !isExpired(row, clock)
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

// Restamp is the part of SetClock that moves tokens from the future to now. It asks spend
// before it writes a row.
func (t *Table) Restamp(now int64, spend func() bool) {
	for _, id := range slices.Sorted(maps.Keys(t.rows)) {
		row := t.rows[id]
		if row.CreatedAt > now && spend() {
			row = proto.CloneOf(row)
			if row.ExpiresAt != 0 {
				row.ExpiresAt -= row.CreatedAt - now
			}
			row.CreatedAt = now
			t.tx.Put(store.Tokens, []byte(id), row)
			t.rows[id] = row
			t.tx.Unpublished = true
		}
	}
}

// RefuseDomainDeletion refuses to delete a domain that has valid tokens other than sessions.
func (t *Table) RefuseDomainDeletion(domain string) *pb.Result {
	valid := t.find(func(row *pb.Token) bool {
		return row.Domain == domain && !isSession(row) && !isExpired(row, t.tx.Now())
	})
	if len(valid) == 0 {
		return nil
	}
	return refusal.New(pb.Code_DOMAIN_IN_USE, "%s has tokens (%d), such as %s; revoke them first", domain, len(valid), valid[0])
}

// DropDomain deletes the sessions and tokens of a deleted domain. The tokens have expired, but
// perhaps only by a wrong clock, and would then be valid again for the next user of the name.
func (t *Table) DropDomain(domain string) {
	if t.tx.Uses(cmdset.ExpiryByEntryTime) {
		for _, id := range t.find(func(row *pb.Token) bool { return row.Domain == domain }) {
			t.delete(id)
		}
	}
}

// find returns the ids of the matching tokens in order.
func (t *Table) find(matches func(*pb.Token) bool) (ids []string) {
	for id, row := range t.rows {
		if matches(row) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
