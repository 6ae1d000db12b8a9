package links

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/password"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// hashPassword replaces a hash that is unhashed with that of the password in body, a valid JSON
// object. The wait for the hash leaves the request enough time for its change.
func (h *Handler) hashPassword(ctx context.Context, c echo.Context, body []byte, hash *string, idem *pb.IdempotencyKey) error {
	if strictjson.Value(hash) != linkjson.Unhashed {
		return nil
	}
	return request.Queue(ctx, c.Request(), func(ctx context.Context) error {
		return h.setHash(ctx, c, body, hash, idem)
	})
}

// setHash stores a slow, salted hash of the password from the request's body in *hash.
//
// If the request has an idempotency key, setHash also replaces idem.Fingerprint. The fingerprint is a fast hash of the
// body, which kgs stores in the raft log to check that a retry has the same content. If that hash covered the plain
// password, anyone who can read the log could test guesses quickly. So the new fingerprint covers the slow hash in
// place of the password.
//
// A retry must get the same fingerprint on any node, and therefore the same salt. So with an idempotency key the salt
// is not random, but derived from that key and the rest of the request.
func (h *Handler) setHash(ctx context.Context, c echo.Context, body []byte, hash *string, idem *pb.IdempotencyKey) error {
	text, rest, err := cutPassword(body)
	if err != nil {
		return err
	}

	r, rest := c.Request(), access.WithDomain(c, rest)
	var salt password.Salt
	if idem == nil {
		rand.Read(salt[:])
	} else {
		sum := sha256.Sum256(append(access.Fingerprint(r, rest), idem.Key...))
		copy(salt[:], sum[:])
	}

	if err := h.Hashing.Run(ctx, h.Access.Client(c), func() { *hash = password.Hash(text, salt) }); err != nil {
		return err
	}
	if idem != nil {
		idem.Fingerprint = access.Fingerprint(r, append(rest, *hash...))
	}
	return nil
}

// cutPassword splits a JSON object into its password and an object with the other members.
func cutPassword(body []byte) (text string, rest []byte, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil {
		return "", nil, err
	}
	if err := json.Unmarshal(members["password"], &text); err != nil {
		return "", nil, err
	}
	delete(members, "password")
	rest, err = json.Marshal(members)
	return text, rest, err
}

// passwordLine is a line of a batch whose password is hashed once the whole body has been read.
type passwordLine struct {
	request int // index in batch.requests
	data    []byte
}

// notePassword remembers the line of the batch's next request if it has a password.
func (b *batch) notePassword(link *pb.Link, line []byte) error {
	if link.PasswordHash != linkjson.Unhashed {
		return nil
	}
	if len(b.passwords) == client.MaxBatchPasswords {
		return problem.Field("password").Invalidf("at most %d in a batch; send this link in another one", client.MaxBatchPasswords)
	}
	b.passwords = append(b.passwords, passwordLine{len(b.requests), bytes.Clone(line)})
	return nil
}

// hashPasswords is hashPassword for a batch. The batch waits in the queue until it has its first
// hash. The other hashes are its work.
func (h *Handler) hashPasswords(ctx context.Context, c echo.Context, b *batch) error {
	if len(b.passwords) == 0 {
		return nil
	}
	hash := func(ctx context.Context, line passwordLine) error {
		req := b.requests[line.request]
		return h.setHash(ctx, c, line.data, &req.Create.Link.PasswordHash, req.Idempotency)
	}

	var release func()
	err := request.Queue(ctx, c.Request(), func(ctx context.Context) (err error) {
		release, err = h.Hashing.Batches().Take(ctx, h.Access.Client(c))
		if err != nil {
			return err
		}
		return hash(ctx, b.passwords[0])
	})
	if release != nil {
		defer release()
	}
	if err != nil {
		return err
	}

	// A tenth of the time is kept for storing the links, or their outcome would be unknown.
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/10*9)
	defer cancel()

	for _, line := range b.passwords[1:] {
		if err := hash(ctx, line); err != nil {
			return err
		}
	}
	return nil
}

// exportedHash returns the hash of a link's password if the client may change the link, and ""
// otherwise. People reuse passwords, so a hash is worth more than the link that it protects.
func (h *Handler) exportedHash(c echo.Context, link *pb.Link) string {
	if h.mayChange(c, link) {
		return link.PasswordHash
	}
	return ""
}
