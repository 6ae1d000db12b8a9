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

// Authenticate returns who holds a token (its bearer), or the zero Bearer if the token is invalid. If this node
// does not know the token's id, the node catches up with the leader and looks again. Concurrent calls share one
// request to the leader, so invalid tokens cannot overload it. An error means that this node could not catch up.
func (n *Node) Authenticate(ctx context.Context, token string) (fsm.Bearer, error) {
	return n.tokens.Authenticate(ctx, token)
}

// AuthenticateChange is Authenticate for a request that changes something: a node
// that may be behind catches up first, since the token may have been revoked.
func (n *Node) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	return n.tokens.AuthenticateChange(ctx, token)
}

// WithToken returns a context whose requests fail with ErrRevoked if the token is no longer valid. The leader
// checks the token for writes and for requests for keys, because the leader knows every acknowledged revocation.
// For a read, this node checks the token after it has caught up.
//
// WithToken does not authenticate the token: the caller must do that first. If the token is malformed, WithToken
// returns ctx unchanged, and nothing is checked.
func WithToken(ctx context.Context, token string) context.Context {
	id, _, ok := fsm.ParseToken(token)
	if !ok {
		return ctx
	}
	return writes.WithToken(ctx, id)
}

// CreateToken creates a token with the properties in op, such as its role. The node chooses the token's id and
// secret. If the outcome is unknown, the token may exist, but its secret is lost. The caller should then create
// another token, and revoke the first one if Tokens lists it.
func (n *Node) CreateToken(ctx context.Context, op *pb.CreateToken) (CreatedToken, error) {
	return n.createToken(ctx, fsm.NewToken(), op, false)
}

// RegisterToken creates a token whose text the caller has chosen; see fsm.CheckSuppliedToken. If that token is
// already valid and has the properties in op, RegisterToken succeeds and changes nothing, so a retry is safe.
//
// If the token exists with other properties, or another token has its id or secret, the error is
// fsm.ErrTokenExists. If the token is no longer valid, the error is fsm.ErrTokenRevoked or fsm.ErrTokenExpired.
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

// EndingTokens returns the tokens that are about to expire or have just expired, so that an admin can renew or
// revoke them. The tokens are ordered by expiry. A token is listed from a week before its expiry until at most a
// week after. Two kinds of token are left out:
//
//   - Tokens with a lifetime of less than two weeks.
//   - Tokens that were renewed: a newer token with the same name and rights is valid at least as long.
//
// EndingTokens reads this node's own state, and returns nothing unless the node requires tokens.
func (n *Node) EndingTokens() []fsm.IdentifiedToken { return n.tokens.Ending() }

// TokensRequired reports whether requests to this node need a token, because of the node's own setting or the
// cluster's. Set change to true for a request that writes, and to false for a read.
//
// A node that has just started may not know the cluster's setting yet. For a write, TokensRequired then waits until
// the node has caught up with the leader. For a read, it normally waits only briefly.
func (n *Node) TokensRequired(ctx context.Context, change bool) (bool, error) {
	return n.tokens.Required(ctx, change)
}

// ExpectTokens makes sure that an admin token exists. After the call, whenever the node leads and the cluster has
// no admin token, the node creates one, and writes it to admin.token in its data directory.
//
// Call ExpectTokens if one front end, such as an HTTP server, requires tokens although the node's Config does not.
// Other front ends are not affected, because the result of TokensRequired does not change.
func (n *Node) ExpectTokens() { n.tokens.Expect() }

// AdminTokenPlace says where an admin can get a token. It does not contain the token. Its paths are absolute.
type AdminTokenPlace struct {
	Node    string // a member whose machine has a valid admin token in a file; "" if none is known
	File    string // that file
	DataDir string // of the node that was asked, for 'kgs token recover'
}

// FindAdminToken looks for a member that has an admin token in a file, and prefers this node. It needs no leader.
// What it learns from other members can be a few seconds old.
func (n *Node) FindAdminToken(ctx context.Context) (place AdminTokenPlace, err error) {
	place.DataDir = tokens.Absolute(n.cfg.DataDir)
	if file := n.tokenFile.Path(); file != "" {
		place.Node, place.File = n.cfg.NodeID, file
		return place, nil
	}

	place.Node, place.File, err = n.tokenFinder.Find(ctx)
	return place, err
}
