package cluster

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/tokens"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// ErrNoTokens is the error of Open if Config.OnlyWithTokens keeps the node from starting.
var ErrNoTokens = errors.New("the cluster does not require tokens")

// Authenticate returns the bearer of a token, or the zero Bearer if the token is invalid. It
// contacts the leader only if the token's id is unknown here. Such calls share one read index,
// so invalid tokens cannot overload the leader. An error means that this node could not catch
// up.
func (n *Node) Authenticate(ctx context.Context, token string) (fsm.Bearer, error) {
	return n.tokens.Authenticate(ctx, token)
}

// AuthenticateChange is Authenticate for a request that changes something: a node
// that may be behind catches up first, since the token may have been revoked.
func (n *Node) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	return n.tokens.AuthenticateChange(ctx, token)
}

// WithToken returns a context whose requests fail with ErrRevoked if the token is no longer valid.
// For changes and keys, the leader makes this check, because it knows every acknowledged revocation.
// For a read, this node makes it after it has caught up. WithToken does not authenticate: the caller
// must do that first. For a malformed token it returns ctx, and nothing is checked.
func WithToken(ctx context.Context, token string) context.Context {
	id, _, ok := fsm.ParseToken(token)
	if !ok {
		return ctx
	}
	return writes.WithToken(ctx, id)
}

// CreateToken creates a token with the terms in op. The node chooses its id and its secret. If the
// outcome is unknown, the secret is lost: the caller should create another token, and revoke this
// one if Tokens lists it.
func (n *Node) CreateToken(ctx context.Context, op *pb.CreateToken) (CreatedToken, error) {
	return n.createToken(ctx, fsm.NewToken(), op, false)
}

// RegisterToken creates a token whose text the caller has chosen; see fsm.CheckSuppliedToken. If the
// token exists with the same terms, it succeeds and changes nothing, so the caller can retry it.
// Otherwise the error is fsm.ErrTokenExists, fsm.ErrTokenRevoked or fsm.ErrTokenExpired.
func (n *Node) RegisterToken(ctx context.Context, text string, op *pb.CreateToken) (CreatedToken, error) {
	if err := fsm.CheckSuppliedToken(text); err != nil {
		return CreatedToken{}, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return n.createToken(ctx, text, op, true)
}

func (n *Node) createToken(ctx context.Context, text string, op *pb.CreateToken, supplied bool) (CreatedToken, error) {
	op = proto.CloneOf(op)
	op.Supplied = supplied

	// tokens.Create sets op.Id and op.Hash from the text. The text itself never enters the log.
	created, err := n.writes.WriteOne(ctx, tokens.Create(text, op))
	if err != nil {
		return CreatedToken{}, err
	}
	return CreatedToken{Text: text, ID: op.Id, Row: created.Token, Index: created.Index, Found: created.Found}, nil
}

// RevokeToken makes a token invalid for good, unless it is the last valid one of
// an admin.
func (n *Node) RevokeToken(ctx context.Context, id string, idem *pb.IdempotencyKey) Outcome {
	op := &pb.RevokeToken{Id: id}
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_RevokeToken{RevokeToken: op}})
}

// Tokens returns all tokens, the oldest first.
func (n *Node) Tokens(ctx context.Context, level Level) ([]fsm.IdentifiedToken, error) {
	if err := n.CatchUp(ctx, level); err != nil {
		return nil, err
	}
	return n.machine.Tokens(), nil
}

// EndingTokens returns the tokens that an admin should renew or revoke, the first to expire first.
// They are within a week of their expiry, were valid for two weeks or more, and have no successor
// with their name. It reads this node's own state, and returns none unless the node requires tokens.
func (n *Node) EndingTokens() []fsm.IdentifiedToken { return n.tokens.Ending() }

// TokensRequired reports whether requests to this node need a token, because of its own setting
// or the cluster's. After a start, the node catches up first; unless the request is a change,
// it waits only briefly.
func (n *Node) TokensRequired(ctx context.Context, change bool) (bool, error) {
	return n.tokens.Required(ctx, change)
}
