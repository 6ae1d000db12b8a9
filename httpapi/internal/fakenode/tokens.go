package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// TokenID is the id of all tokens.
const TokenID = "Id345678"

func (n *Node) Authenticate(_ context.Context, token string) (fsm.Bearer, error) {
	return fsm.Bearer{
		Role:     n.Roles[token],
		Owner:    token,
		Domain:   n.Domain,
		Keyspace: n.TokenSpace,
		Checkout: n.Checkout,
	}, n.AuthErr
}

func (n *Node) CreateToken(ctx context.Context, r *pb.CreateToken) (cluster.CreatedToken, error) {
	if err := n.enter(ctx, "CreateToken", r); err != nil {
		return cluster.CreatedToken{}, err
	}
	row := &pb.Token{Role: r.Role, Name: r.Name, Keyspace: r.Keyspace, CreatedAt: Now.UnixMilli()}
	if r.Ttl > 0 {
		row.ExpiresAt = Now.UnixMilli() + r.Ttl
	}
	return cluster.CreatedToken{Text: "kgs_" + TokenID + "_secret", ID: TokenID, Row: row, Index: 17}, nil
}

func (n *Node) RevokeToken(ctx context.Context, id string, idem *pb.IdempotencyKey) cluster.Outcome {
	if err := n.enter(ctx, "RevokeToken", id, idem); err != nil {
		return refused(err, 18)
	}
	return n.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 18} })
}

func (n *Node) Tokens(ctx context.Context, l cluster.Level) ([]fsm.IdentifiedToken, error) {
	row := &pb.Token{Role: pb.Role_KEYS, Hash: []byte("hash"), CreatedAt: Now.UnixMilli()}
	return []fsm.IdentifiedToken{{ID: TokenID, Token: row}}, n.enter(ctx, "Tokens", l)
}
