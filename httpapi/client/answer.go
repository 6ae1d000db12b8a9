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
	// cluster recognizes the earlier request by its idempotency key, or because it was the same redemption, undo or
	// revocation. Replayed can be true even if you made only one call: the Client retries if a response is lost.
	Replayed bool
}

func (a *answer) meta() Meta {
	index, _ := strconv.ParseUint(a.header.Get("X-Kgs-Index"), 10, 64) // absent: 0
	return Meta{a.header.Get("X-Kgs-Node"), index, a.header.Get("Idempotent-Replay") == "true"}
}
