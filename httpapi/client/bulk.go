package client

import (
	"context"
	"net/http"
	"time"
)

// LinkFilter selects the links of a bulk action. A link must meet all conditions that are set. A filter without
// conditions is refused unless All is set.
type LinkFilter struct {
	Tag           string    `json:"tag,omitempty"`
	Text          string    `json:"q,omitempty"` // as in LinkQuery
	Owner         string    `json:"owner,omitempty"`
	CreatedBefore time.Time `json:"created_before,omitzero"`
	Expired       *bool     `json:"expired,omitempty"` // whether the link's ExpiresAt has passed
	All           bool      `json:"all,omitempty"`
}

// Bulk describes a bulk action.
type Bulk struct {
	LinkFilter
	DryRun bool   `json:"dry_run,omitempty"` // only count the links
	Cursor string `json:"cursor,omitempty"`  // the NextCursor of an interrupted action, to resume it
	// Progress, if not nil, is called after each step with the totals so far.
	Progress func(BulkResult) `json:"-"`
}

// BulkResult is the result of a bulk action so far.
type BulkResult struct {
	Count      int    `json:"count"`       // affected links; too low if a response was lost
	Skipped    int    `json:"skipped"`     // matching links of other owners
	NextCursor string `json:"next_cursor"` // where the action continues
}

// DeleteLinks deletes all links that match a filter, in steps of about a second. Config.Timeout applies to each
// step. The deletion is not atomic: after an error, the result says how far it got. Call DeleteLinks again to
// delete the rest; the result's cursor saves searching the same links again.
func (c *Client) DeleteLinks(ctx context.Context, b Bulk) (BulkResult, error) {
	total := BulkResult{NextCursor: b.Cursor}
	for {
		call, err := jsonCall(http.MethodPost, "/v1/links/bulk/delete", b)
		if err != nil {
			return total, err
		}
		call.idempotencyKey, call.alone = keyOr(""), true // a step can be retried
		got, err := c.do(ctx, call)
		if err != nil {
			return total, err
		}
		var step BulkResult
		if err := got.decode(&step); err != nil {
			return total, err
		}
		total = BulkResult{total.Count + step.Count, total.Skipped + step.Skipped, step.NextCursor}
		if b.Progress != nil {
			b.Progress(total)
		}
		if b.Cursor = step.NextCursor; b.Cursor == "" {
			return total, nil
		}
	}
}
