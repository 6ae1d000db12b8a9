package access

import (
	"crypto/sha256"
	"net/http"
	"sort"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

const fingerprintSize = 16 // bytes of the SHA-256

// Idempotency reads the Idempotency-Key of a request with this raw body. It returns nil without
// one.
func Idempotency(c echo.Context, body []byte) (*pb.IdempotencyKey, error) {
	r := c.Request()
	key, err := request.IdempotencyKey(r.Header)
	if key == "" || err != nil {
		return nil, err
	}

	bearer := bearerOfKey(c, key)
	if limit := bearer.Keyspaces.Only(); limit != "" { // the body need not name it, and the owner may have other tokens
		body = append([]byte(limit+"\x01"), body...)
	}
	return &pb.IdempotencyKey{Key: ownedKey(bearer.Owner, key), Fingerprint: Fingerprint(r, WithDomain(c, body))}, nil
}

// LineIdempotency is idempotency for one line of a batch. It returns nil if key is empty.
func LineIdempotency(c echo.Context, key string, line []byte) *pb.IdempotencyKey {
	if key == "" {
		return nil
	}
	return &pb.IdempotencyKey{Key: ownedKey(KeyOwner(c, key), key), Fingerprint: Fingerprint(c.Request(), line)}
}

// IsRepeat reports whether the request is a retry, which means that the node has stored an answer under its idempotency
// key. A retry must get that answer, even if the request would now be invalid, for example because its domain was
// deleted. So for a retry, the caller should skip the checks that depend on the cluster's domains.
func (a *Checker) IsRepeat(idem *pb.IdempotencyKey) bool {
	return idem != nil && a.node.Remembers(idem.Key)
}

// Replacements returns how many times a client has re-created a deleted link, for example by repeating an import. The
// link is identified by its original key (the parameter "deleted") and by idem, the idempotency key that first created
// it.
//
// Each re-creation needs a new idempotency key, because idem would only replay the first answer. The client derives
// these keys with client.ReplacementKey, numbered 1, 2, 3 and so on without gaps. The cluster remembers which
// idempotency keys were used, so Replacements finds the highest used number with a binary search.
func (a *Checker) Replacements(idem *pb.IdempotencyKey, deleted string) int {
	key, owner, _ := strings.Cut(idem.Key, ownerSeparator)
	isUsed := func(n int) bool { return a.node.Remembers(ownedKey(owner, client.ReplacementKey(key, deleted, n))) }
	free := 1
	for free < maxReplacements && isUsed(free) {
		free *= 2
	}
	used := free / 2
	return used + sort.Search(free-used-1, func(i int) bool { return !isUsed(used + i + 1) })
}

// maxReplacements bounds the search. No link is deleted and imported again that often in a day.
const maxReplacements = 1 << 24

const ownerSeparator = "\x01"

// ownedKey makes an idempotency key unique to its owner. Otherwise another owner with the same
// key would receive the first owner's keys or links. The separator cannot occur in a key.
func ownedKey(owner, key string) string {
	if owner == "" {
		return key
	}
	return key + ownerSeparator + owner
}

// Fingerprint tells requests with the same idempotency key apart.
func Fingerprint(r *http.Request, body []byte) []byte {
	hash := sha256.New()
	hash.Write([]byte(r.Method + "\x00" + r.URL.Path + "\x00"))
	hash.Write(body)
	return hash.Sum(nil)[:fingerprintSize]
}
