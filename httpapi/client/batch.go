package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// MaxBatch is the maximum number of links for CreateLinks.
const MaxBatch = 10_000

// MaxBatchPasswords is how many links of a batch can have a Password. Links with a PasswordHash do not count.
const MaxBatchPasswords = 16

// BatchResult is the result for one link of a batch. Either Link or Err is set.
type BatchResult struct {
	Link *Link
	Err  *Error
	// Replay tells what happened to a link that an earlier request created; Link shows it as it was then. ""
	// means that the link is new, or that the node is too old to tell.
	Replay string
	// Own is set if Err is CodeAliasTaken and the link with this alias is exactly the requested one, for example
	// because an earlier request created it. It is nil otherwise, and if the node is too old to tell.
	Own *Link
}

// The values of BatchResult.Replay.
const (
	ReplayUnchanged = "unchanged"
	ReplayChanged   = "changed"
	ReplayDeleted   = "deleted"
	ReplayUnknown   = "unknown" // the node could not find out
)

// CreateLinks stores up to MaxBatch links in one request. The results are in the order of the links. A link
// that is refused does not affect the others. A request that repeats an idempotency key must have the same
// links in the same order.
func (c *Client) CreateLinks(ctx context.Context, links []NewLink, opts ...Option) ([]BatchResult, error) {
	if len(links) == 0 {
		return nil, nil
	}
	if len(links) > MaxBatch {
		return nil, fmt.Errorf("client: %d links: at most %d in a batch", len(links), MaxBatch)
	}
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false) // shorter: the size of the body is limited
	for _, link := range links {
		if err := encoder.Encode(link); err != nil {
			return nil, fmt.Errorf("client: %w", err)
		}
	}
	post := &call{
		method: http.MethodPost, path: "/v1/links/batch",
		idempotencyKey: keyOr(apply(opts).idempotencyKey),
		hold:           batchTimeout,
	}
	post.setBody(body.Bytes(), "application/x-ndjson")
	got, err := c.do(ctx, post)
	if err != nil {
		return nil, err
	}
	return decodeBatch(got, len(links))
}

func decodeBatch(got *answer, want int) ([]BatchResult, error) {
	results, meta := make([]BatchResult, 0, want), got.meta()
	for data := range bytes.Lines(got.body) {
		var line struct {
			Link
			Code   string `json:"code"` // only in errors
			Replay string `json:"replay"`
			Own    *Link  `json:"link"`
		}
		line.Meta = meta
		err := json.Unmarshal(data, &line)
		result := BatchResult{Link: &line.Link, Replay: line.Replay}
		if line.Code != "" {
			result = BatchResult{Err: &Error{Node: meta.Node}, Own: line.Own}
			err = json.Unmarshal(data, result.Err)
		}
		if err != nil {
			return nil, fmt.Errorf("client: invalid line %d of the response: %w", len(results)+1, err)
		}
		results = append(results, result)
	}
	if len(results) != want {
		return nil, fmt.Errorf("client: %w: %d results for %d links", ErrOutcomeUnknown, len(results), want)
	}
	return results, nil
}
