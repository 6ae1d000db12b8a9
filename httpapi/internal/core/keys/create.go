package keys

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// maxWords limits the blocklist of a request. It exceeds keyspace.MaxBlocklist, which applies
// after parseBlocklist.
const maxWords = 10 * keyspace.MaxBlocklist

// CreateSpace is POST /v1/keyspaces. It responds with 201, or with 200 if the same key space exists
// already.
func (h *Handler) CreateSpace(ctx context.Context, c echo.Context) error {
	raw, body, err := decodeKeyspace(c)
	if err != nil {
		return err
	}
	parsed, note, err := h.resolveKeyspace(ctx, raw)
	if err != nil {
		return err
	}
	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}
	created, err := h.Node.CreateKeyspace(ctx, parsed, idem)
	if err == nil && parsed.Restricted && !created.Stats.Restricted { // a custom httpapi.Service may ignore the field
		err = problem.InvalidKeyspace.Errorf("this node cannot restrict key spaces, so %s is open to all tokens", parsed.Name)
	}
	if err == nil && parsed.Standalone && !created.Stats.Standalone {
		err = problem.InvalidKeyspace.Errorf("this node has no standalone key spaces, so %s is an ordinary one", parsed.Name)
	}
	if err != nil {
		return respondKeyspace(c, created, "", err)
	}

	notes := h.growthNotes(ctx, created.Stats)
	if note != "" {
		notes = append([]string{note}, notes...)
	}
	return respondKeyspace(c, created, strings.Join(notes, "; "), nil)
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
		strictjson.Bool("standalone", &r.Standalone),
		strictjson.Number("floor", &r.Floor))
	if err == nil && len(r.Name) > fsm.MaxKeyspaceName {
		err = problem.InvalidKeyspace.Errorf("name %.80q: at most %d characters", r.Name, fsm.MaxKeyspaceName)
	}

	return r, body, err
}

// resolveKeyspace parses the alphabet and the blocklist of a request. note describes the words
// that it has skipped.
//
// Earlier releases took both literally, and setup scripts send the same request again after an
// upgrade. So if the key space exists and matches the literal reading, that reading applies.
func (h *Handler) resolveKeyspace(ctx context.Context, raw cluster.KeyspaceRequest) (parsed cluster.KeyspaceRequest, note string, err error) {
	parsed, note, fault := interpret(raw)
	if old, ok := interpretLiterally(raw); ok &&
		(fault != nil || old.Space != parsed.Space || !slices.Equal(old.Blocklist, parsed.Blocklist)) {
		existing, err := h.Node.Keyspace(ctx, cluster.Linearizable, old.Name)
		if err == nil && existing.Alphabet == old.Space.Alphabet && existing.Blocked == len(old.Blocklist) {
			return old, "", nil
		}
		if err != nil && !errors.Is(err, fsm.ErrKeyspaceNotFound) {
			return parsed, "", err
		}
	}

	if fault != nil {
		return parsed, "", problem.InvalidKeyspace.Errorf("%v", fault)
	}
	return parsed, note, nil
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

// interpretLiterally reads a request as earlier releases did.
func interpretLiterally(r cluster.KeyspaceRequest) (_ cluster.KeyspaceRequest, valid bool) {
	r.Space.Alphabet = cmp.Or(keyspace.Alphabets[r.Space.Alphabet], r.Space.Alphabet)
	err := r.Space.Validate()
	if err == nil {
		r.Blocklist, err = keyspace.CleanBlocklist(r.Space, r.Blocklist)
	}
	return r, err == nil
}
