package access

import (
	"context"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
)

// While an admin turns tokens on, some nodes require them and others do not. A client may send a request
// to a node of one kind, and its retry to a node of the other. The retry finds the first answer only if both
// nodes store it under the same owner. So a node that needs no token still takes the owner of idempotency
// keys from a valid one. The token has no other effect there: it limits nothing, and owns no link or key.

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

// noteDefaultKeyspace is for a request that names no key space. Here it means the default one, but at a
// node that requires tokens it means that of the token. So the two must have different fingerprints, or a
// retry there would get the positions of one key space as keys of the other.
func noteDefaultKeyspace(c echo.Context) {
	if s, ok := c.Get(senderKey).(*sender); ok && s.Keyspace != fsm.DefaultKeyspace {
		s.Keyspace = ""
	}
}
