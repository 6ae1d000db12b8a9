package client

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
)

// answer is a complete response.
type answer struct {
	status int
	header http.Header
	body   []byte

	changed bool   // the request was a mutation
	key     string // its idempotency key
}

// decode decodes a JSON response into v.
func (a *answer) decode(v any) error {
	if err := json.Unmarshal(a.body, v); err != nil {
		return withKey(a.key, unknownIf(a.changed, fmt.Errorf("client: invalid response: %w", err)))
	}
	return nil
}

// Meta contains the headers of the response to a mutation.
type Meta struct {
	Node  string // the node that responded
	Index uint64 // log index; 0: not in the log
	// Replayed means that this request changed nothing, because an earlier request had already made the change. The
	// earlier request had the same idempotency key, or was the same redemption, undo or revocation. It may have been an
	// attempt of this very call, whose response was lost.
	Replayed bool
}

func (a *answer) meta() Meta {
	index, _ := strconv.ParseUint(a.header.Get("X-Kgs-Index"), 10, 64) // absent: 0
	return Meta{a.header.Get("X-Kgs-Node"), index, a.header.Get("Idempotent-Replay") == "true"}
}
