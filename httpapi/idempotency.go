package httpapi

import (
	"context"
	"crypto/sha256"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
)

const (
	maxIdempotencyKey = 128 // characters
	fingerprintSize   = 16  // bytes of the SHA-256
)

// idempotency reads the Idempotency-Key of a request with this raw body. It returns nil without one.
func idempotency(c echo.Context, body []byte) (*cluster.Idempotency, error) {
	r := c.Request()
	key, err := idempotencyKey(r.Header)
	if key == "" || err != nil {
		return nil, err
	}
	return &cluster.Idempotency{Key: ownedKey(bearerOf(c).Owner, key), Fingerprint: fingerprint(r, inDomain(c, body))}, nil
}

// lineIdempotency is idempotency for one line of a batch. It returns nil if key is empty.
func lineIdempotency(r *http.Request, owner, key string, line []byte) *cluster.Idempotency {
	if key == "" {
		return nil
	}
	return &cluster.Idempotency{Key: ownedKey(owner, key), Fingerprint: fingerprint(r, line)}
}

// isRepeat reports whether the node has an answer under the idempotency key. Checks that depend on the domains do
// not apply to such a request: these may have changed since, and the request will get the stored answer.
func (s *Server) isRepeat(idem *cluster.Idempotency) bool {
	return idem != nil && s.service.Remembers(idem.Key)
}

type repeatKey struct{}

// asRepeat marks a request for which isRepeat holds, so that checkURL accepts URLs of this service.
func asRepeat(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), repeatKey{}, true))
}

// ownedKey makes an idempotency key unique to its owner. Otherwise another owner with the same key would receive
// the first owner's keys or links. The separator cannot occur in a key.
func ownedKey(owner, key string) string {
	if owner == "" {
		return key
	}
	return key + "\x01" + owner
}

func idempotencyKey(header http.Header) (string, error) {
	values := header["Idempotency-Key"]
	if len(values) == 0 {
		return "", nil
	}
	key := values[0]
	if len(values) > 1 {
		key = ""
	}
	return key, checkIdempotencyKey(key)
}

func checkIdempotencyKey(key string) error {
	if key == "" || len(key) > maxIdempotencyKey {
		return refusef(kindInvalidIdempotency, "want one Idempotency-Key of 1 to %d characters", maxIdempotencyKey)
	}
	for i := range len(key) {
		if key[i] < ' ' || key[i] > '~' {
			return refusef(kindInvalidIdempotency, "want printable ASCII characters only")
		}
	}
	return nil
}

func fingerprint(r *http.Request, body []byte) []byte {
	hash := sha256.New()
	hash.Write([]byte(r.Method + "\x00" + r.URL.Path + "\x00"))
	hash.Write(body)
	return hash.Sum(nil)[:fingerprintSize]
}
