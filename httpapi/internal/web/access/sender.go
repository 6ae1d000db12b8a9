package access

import (
	"context"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
)

// This file keeps retries idempotent while an admin turns authentication on. During that change, some nodes already
// require tokens and others do not, so a request and its retry may reach nodes with different settings.
//
// To recognize a retry, a node looks up the idempotency key together with the token's owner (the user whom the token
// belongs to). If one node used the owner and another ignored the token, they would not find each other's entries. So
// even a node that requires no token reads the owner from a valid token. It does so only to recognize retries: the
// token does not restrict the request, and its owner does not become the owner of links or keys.

// sender is the bearer of a valid token that the request did not need.
type sender struct {
	fsm.Bearer
	node Node
}

const senderKey = "sender"

// IdentifySender looks at the token of a request that needs none. Admit calls it for a change with the
// header Idempotency-Key. A handler must call it if the body can have such keys.
func (a *Checker) IdentifySender(ctx context.Context, c echo.Context) error {
	token := Token(c.Request().Header)
	if token == "" || Guarded(c) || c.Get(senderKey) != nil {
		return nil
	}

	bearer, err := a.node.Authenticate(ctx, token)
	if err == nil {
		c.Set(senderKey, &sender{Bearer: bearer, node: a.node})
	}
	return err
}

// KeyOwner returns the owner of one of the request's idempotency keys, or "" for none.
func KeyOwner(c echo.Context, key string) string { return bearerOfKey(c, key).Owner }

// bearerOfKey returns the bearer to whom an idempotency key belongs, or the zero Bearer.
func bearerOfKey(c echo.Context, key string) fsm.Bearer {
	s, ok := c.Get(senderKey).(*sender)
	if !ok {
		return Bearer(c)
	}

	// The first attempt may be from before the client had its token.
	if s.node.Remembers(key) {
		return fsm.Bearer{}
	}
	return s.Bearer
}

// noteDefaultKeyspace keeps a retry from getting keys of the wrong key space while an admin turns authentication on.
// Call it for each request that names no key space.
//
// During that change, some nodes require tokens and others do not. Suppose that a client's token is limited to the key
// space "orders", and the client asks for keys without naming a key space:
//  1. The first attempt reaches node A, which requires no token, and so uses the default key space. The cluster stores
//     the answer as key numbers, not as text.
//  2. The retry reaches node B, which requires tokens, and so uses "orders". B would turn the stored numbers into keys
//     of "orders", which were never issued to this client.
//
// To prevent that, noteDefaultKeyspace makes the two attempts look like different requests. A node reuses a stored
// answer only if the fingerprints (hashes) of both requests match. B includes "orders" in its fingerprint, and
// noteDefaultKeyspace makes A leave it out.
func noteDefaultKeyspace(c echo.Context) {
	if s, ok := c.Get(senderKey).(*sender); ok && s.Keyspaces.Only() != fsm.DefaultKeyspace {
		s.Keyspaces = nil
	}
}
