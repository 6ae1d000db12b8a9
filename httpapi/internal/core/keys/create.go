package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// maxWords limits the blocklist of a request. It exceeds keyspace.MaxBlocklist, which applies
// after parseBlocklist.
const maxWords = 10 * keyspace.MaxBlocklist

// CreateSpace is POST /v1/keyspaces. It responds with 201, or with 200 if the same key space exists
// already, or if the request is a dry run.
func (h *Handler) CreateSpace(ctx context.Context, c echo.Context) error {
	raw, dryRun, body, err := decodeKeyspace(c)
	if err != nil {
		return err
	}
	wanted, blocklistNote, err := h.resolveKeyspace(ctx, raw)
	if err != nil {
		return err
	}
	if dryRun {
		return h.previewSpace(ctx, c, wanted, blocklistNote)
	}

	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}

	created, err := h.Node.CreateKeyspace(ctx, wanted, idem)
	respond.MarkMutation(c.Response().Header(), created.Index, created.Replayed)
	if err != nil {
		return err
	}
	if err := checkFlagsApplied(wanted, created.Stats); err != nil {
		return err
	}

	return respondKeyspace(c, created, h.creationNote(ctx, created, blocklistNote))
}

// creationNote returns what the admin should know about a key space that a request has created, or
// has found to exist. It may be empty.
func (h *Handler) creationNote(ctx context.Context, created cluster.CreatedKeyspace, blocklistNote string) string {
	var notes []string
	if created.Stats.Retired {
		notes = append(notes, fmt.Sprintf(retiredNote, created.Stats.Name))
	}
	if blocklistNote != "" {
		notes = append(notes, blocklistNote)
	}
	notes = append(notes, h.growthNotes(ctx, created.Stats)...)
	return strings.Join(notes, "; ")
}

// retiredNote takes the name of a key space.
const retiredNote = "%s is retired, and issues no keys until an admin runs 'kgs keyspace update %[1]s --retired=false'"

// checkFlagsApplied returns an error if the key space lacks a setting that the request has asked
// for. A custom httpapi.Service may ignore the settings that are newer than it.
func checkFlagsApplied(wanted cluster.KeyspaceRequest, created cluster.KeyspaceStats) error {
	if wanted.Restricted && !created.Restricted {
		return problem.InvalidKeyspace.Errorf(
			"this node cannot restrict key spaces, so %s is open to all tokens", wanted.Name)
	}
	if wanted.Standalone && !created.Standalone {
		return problem.InvalidKeyspace.Errorf(
			"this node has no standalone key spaces, so %s is an ordinary one", wanted.Name)
	}
	if wanted.Space.NoLeadingZero && !created.NoLeadingZero {
		return problem.InvalidKeyspace.Errorf(
			"this node does not know no_leading_zero, so keys of %s can start with 0", wanted.Name)
	}
	return nil
}

// decodeKeyspace reads the request of CreateSpace, with the alphabet and the blocklist as the
// client wrote them. It also returns the raw body, for the idempotency fingerprint.
func decodeKeyspace(c echo.Context) (r cluster.KeyspaceRequest, dryRun bool, body []byte, err error) {
	body, err = request.Decode(c, strictjson.NullIsAbsent,
		strictjson.String("name", &r.Name),
		strictjson.String("alphabet", &r.Space.Alphabet),
		strictjson.Number("length", &r.Space.Length),
		strictjson.String("prefix", &r.Space.Prefix),
		strictjson.Bool("check", &r.Space.Check),
		strictjson.Bool("case_insensitive", &r.Space.CaseInsensitive),
		strictjson.Bool("no_leading_zero", &r.Space.NoLeadingZero),
		strictjson.Strings("blocklist", &r.Blocklist).AtMost(maxWords),
		strictjson.Bool("grow", &r.Grow),
		strictjson.Bool("require_receipt", &r.RequireReceipt),
		strictjson.Bool("redeemable", &r.Redeemable),
		strictjson.Bool("restricted", &r.Restricted),
		strictjson.Bool("standalone", &r.Standalone),
		strictjson.Number("floor", &r.Floor),
		strictjson.Bool("dry_run", &dryRun))
	if err != nil {
		return r, false, nil, err
	}

	if len(r.Name) > fsm.MaxKeyspaceName {
		return r, false, nil, problem.InvalidKeyspace.Errorf(
			"name %.80q: at most %d characters", r.Name, fsm.MaxKeyspaceName)
	}
	return r, dryRun, body, nil
}

// resolveKeyspace parses the alphabet and the blocklist of a request. note describes the words
// that it has skipped.
//
// Earlier releases knew no ranges such as a-z, and skipped no words; see interpretLiterally. A
// setup script that sends the same request after an upgrade must still succeed. So if the key space
// exists as an earlier release would have created it, resolveKeyspace reads the request that way.
func (h *Handler) resolveKeyspace(
	ctx context.Context, raw cluster.KeyspaceRequest,
) (_ cluster.KeyspaceRequest, note string, _ error) {
	parsed, note, parseErr := interpret(raw)
	literal, literalErr := interpretLiterally(raw)

	readingsAgree := parseErr == nil && haveSameKeys(parsed, literal)
	if literalErr == nil && !readingsAgree {
		exists, err := h.matchesExisting(ctx, literal)
		if err != nil {
			return parsed, "", err
		}
		if exists {
			return literal, "", nil
		}
	}

	if parseErr != nil {
		return parsed, "", problem.InvalidKeyspace.Errorf("%v", parseErr)
	}
	return parsed, note, nil
}

// haveSameKeys reports whether two requests agree on the form of the keys and on the blocklist.
func haveSameKeys(a, b cluster.KeyspaceRequest) bool {
	return a.Space == b.Space && slices.Equal(a.Blocklist, b.Blocklist)
}

// matchesExisting reports whether the key space r.Name exists, with the alphabet and the number of
// blocked words that r asks for. It cannot compare the words, because the node only reports their
// number.
func (h *Handler) matchesExisting(ctx context.Context, r cluster.KeyspaceRequest) (bool, error) {
	existing, err := h.Node.Keyspace(ctx, cluster.Linearizable, r.Name)
	if errors.Is(err, fsm.ErrKeyspaceNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return existing.Alphabet == r.Space.Alphabet && existing.Blocked == len(r.Blocklist), nil
}

// interpret expands the alphabet of a request, and drops the unusable words of its blocklist.
// note describes those words.
func interpret(r cluster.KeyspaceRequest) (_ cluster.KeyspaceRequest, note string, err error) {
	r.Space.Alphabet, err = parseAlphabet(r.Space.Alphabet)
	if err != nil {
		return r, "", err
	}
	if err := r.Space.Validate(); err != nil {
		return r, "", err
	}

	words, note := parseBlocklist(r.Space, strictjson.Value(r.Grow), r.Blocklist)
	r.Blocklist, err = keyspace.CleanBlocklist(r.Space, words)
	return r, note, err
}

// interpretLiterally reads a request as earlier releases did: an alphabet is a name or its exact
// characters, and every word of the blocklist must be valid.
func interpretLiterally(r cluster.KeyspaceRequest) (_ cluster.KeyspaceRequest, err error) {
	r.Space.Alphabet = cmp.Or(keyspace.Alphabets[r.Space.Alphabet], r.Space.Alphabet)
	if err := r.Space.Validate(); err != nil {
		return r, err
	}

	r.Blocklist, err = keyspace.CleanBlocklist(r.Space, r.Blocklist)
	return r, err
}
