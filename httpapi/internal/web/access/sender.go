package access

import (
	"context"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
)

// This file keeps retries idempotent while an admin turns authentication on, when some nodes already require tokens and
// others do not.
//
// A client may send a request to a node of one kind, and the retry to a node of the other kind. Answers are stored
// under the idempotency key and the token's owner, so the retry finds the first answer only if both nodes use the same
// owner. Therefore a node that requires no token still takes this owner from a valid token. The token has no other
// effect on that node: it limits nothing, and owns no link or key.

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

	// During an upgrade, the retry may reach a node of a release that ignores the token.
	if err == nil && a.node.Machine().Version() >= cmdset.SenderKeys {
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

// noteDefaultKeyspace must be called for a request that names no key space. It matters only if this node requires no
// token, but the request has a token that is limited to a key space, say "orders".
//
// This node then serves the request from the default key space, while a node that requires tokens would use "orders".
// So noteDefaultKeyspace leaves "orders" out of the request's idempotency fingerprint, and the two nodes get different
// fingerprints. Otherwise a retry at the other node would take the stored answer, whose key numbers belong to the
// default key space, and turn them into keys of "orders".
func noteDefaultKeyspace(c echo.Context) {
	if s, ok := c.Get(senderKey).(*sender); ok && s.Keyspace != fsm.DefaultKeyspace {
		s.Keyspace = ""
	}
}
