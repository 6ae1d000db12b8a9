package client

import "context"

// Identity is what a node knows about the client's token.
type Identity struct {
	Auth     bool   `json:"auth"`               // false: the cluster needs no tokens, and Role is admin
	Role     string `json:"role"`               // read, keys, write, editor or admin
	Owner    string `json:"owner,omitempty"`    // of the links that the token creates
	Person   string `json:"person,omitempty"`   // set for a session, as in Token
	Domain   string `json:"domain,omitempty"`   // the only domain that the token can use; "": all
	Keyspace string `json:"keyspace,omitempty"` // the same for key spaces
	Checkout bool   `json:"checkout,omitempty"` // as in NewToken
}

// Self returns what the client's token may do.
func (c *Client) Self(ctx context.Context, opts ...Option) (Identity, error) {
	return read[Identity](ctx, c, "/v1/tokens/self", nil, opts)
}
