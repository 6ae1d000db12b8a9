package keys

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// maxWords limits a blocklist as it is sent. Duplicates and skipped words do not count towards keyspace.MaxBlocklist.
const maxWords = 10 * keyspace.MaxBlocklist

// CreateSpace is POST /v1/keyspaces. It responds with 201, or with 200 if the same key space exists
// already.
func (h *Handler) CreateSpace(ctx context.Context, c echo.Context) error {
	typed, body, err := decodeKeyspace(c)
	if err != nil {
		return err
	}
	meant, note, err := h.readKeyspace(ctx, typed)
	if err != nil {
		return err
	}
	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}
	made, err := h.Node.CreateKeyspace(ctx, meant, idem)
	if err == nil && meant.Restricted && !made.Stats.Restricted { // another Service has ignored it
		err = problem.InvalidKeyspace.Errorf("this node cannot restrict key spaces, so %s is open to all tokens", meant.Name)
	}
	return respondKeyspace(c, made, note, err)
}

func decodeKeyspace(c echo.Context) (r cluster.KeyspaceRequest, body []byte, err error) {
	body, err = request.Decode(c, strictjson.NullIsAbsent,
		strictjson.String("name", &r.Name),
		strictjson.String("alphabet", &r.Space.Alphabet),
		strictjson.Number("length", &r.Space.Length),
		strictjson.String("prefix", &r.Space.Prefix),
		strictjson.Bool("check", &r.Space.Check),
		strictjson.Bool("case_insensitive", &r.Space.CaseInsensitive),
		strictjson.Strings("blocklist", &r.Blocklist).AtMost(maxWords),
		strictjson.Bool("grow", &r.Grow),
		strictjson.Bool("require_receipt", &r.RequireReceipt),
		strictjson.Bool("redeemable", &r.Redeemable),
		strictjson.Bool("restricted", &r.Restricted),
		strictjson.Number("floor", &r.Floor))
	if err == nil && len(r.Name) > fsm.MaxKeyspaceName {
		err = problem.InvalidKeyspace.Errorf("name %.80q: at most %d characters", r.Name, fsm.MaxKeyspaceName)
	}
	return r, body, err
}

// readKeyspace returns the key space that a request means, and a note about the words that it skips. Earlier versions
// took alphabets and blocklists literally. A request that created its key space so still means that one, because
// scripts repeat it.
func (h *Handler) readKeyspace(ctx context.Context, typed cluster.KeyspaceRequest) (meant cluster.KeyspaceRequest, note string, err error) {
	meant, note, fault := interpret(typed)
	if old, ok := literally(typed); ok && (fault != nil || old.Space != meant.Space || !slices.Equal(old.Blocklist, meant.Blocklist)) {
		existing, err := h.Node.Keyspace(ctx, cluster.Linearizable, old.Name)
		if err == nil && existing.Alphabet == old.Space.Alphabet && existing.Blocked == len(old.Blocklist) {
			return old, "", nil
		}
		if err != nil && !errors.Is(err, fsm.ErrKeyspaceNotFound) {
			return meant, "", err
		}
	}
	if fault != nil {
		return meant, "", problem.InvalidKeyspace.Errorf("%v", fault)
	}
	return meant, note, nil
}

func interpret(r cluster.KeyspaceRequest) (_ cluster.KeyspaceRequest, note string, err error) {
	if r.Space.Alphabet, err = parseAlphabet(r.Space.Alphabet); err != nil {
		return r, "", err
	}
	if err := r.Space.Validate(); err != nil {
		return r, "", err
	}
	words, note := parseBlocklist(r.Space, strictjson.Value(r.Grow), r.Blocklist)
	r.Blocklist, err = keyspace.CleanBlocklist(r.Space, words)
	return r, note, err
}

func literally(r cluster.KeyspaceRequest) (_ cluster.KeyspaceRequest, valid bool) {
	r.Space.Alphabet = cmp.Or(keyspace.Alphabets[r.Space.Alphabet], r.Space.Alphabet)
	err := r.Space.Validate()
	if err == nil {
		r.Blocklist, err = keyspace.CleanBlocklist(r.Space, r.Blocklist)
	}
	return r, err == nil
}
