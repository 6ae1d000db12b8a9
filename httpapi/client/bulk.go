package client

import (
	"context"
	"net/http"
	"time"
)

// LinkFilter selects the links of a bulk action. A link must meet all conditions that are set. A filter without
// conditions is refused unless All is set. An empty field is no condition, so check values that come from users.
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
	Count      int    `json:"count"`       // affected links
	Skipped    int    `json:"skipped"`     // matching links of other owners
	NextCursor string `json:"next_cursor"` // where the action continues
	// Undercounted is set if Count may be too low, because a response was lost or an outcome is unknown.
	Undercounted bool `json:"undercounted,omitempty"`
	// Newest is the latest creation time among the links that a dry run counted. A CreatedBefore of one
	// millisecond later spares the links that are created afterwards.
	Newest time.Time `json:"newest,omitzero"`
}

// DeleteLinks deletes all links that match a filter, in steps of about a second. Config.Timeout applies to each
// step. The deletion is not atomic: after an error, the result says how far it got. Call DeleteLinks again to
// delete the rest; the result's cursor saves searching the same links again.
func (c *Client) DeleteLinks(ctx context.Context, b Bulk) (BulkResult, error) {
	total := BulkResult{NextCursor: b.Cursor}
	for {
		if err := c.bulkStep(ctx, "/v1/links/bulk/delete", b, &total); err != nil {
			return total, err
		}
		if b.Progress != nil {
			b.Progress(total)
		}
		if b.Cursor = total.NextCursor; b.Cursor == "" {
			return total, nil
		}
	}
}

// bulkStep runs one step and adds its result to total.
func (c *Client) bulkStep(ctx context.Context, path string, b Bulk, total *BulkResult) error {
	call, err := jsonCall(http.MethodPost, path, b)
	if err != nil {
		return err
	}
	call.idempotencyKey, call.alone, call.dryRun = keyOr(""), true, b.DryRun // a step can be retried
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	asked := c.ask(ctx, call)
	var step BulkResult
	got, err := asked.whole()
	if err == nil {
		err = got.decode(&step)
	}
	total.Undercounted = total.Undercounted || step.Undercounted || asked.mayHave
	if err != nil {
		return err
	}
	total.Count, total.Skipped, total.NextCursor = total.Count+step.Count, total.Skipped+step.Skipped, step.NextCursor
	if step.Newest.After(total.Newest) {
		total.Newest = step.Newest
	}
	return nil
}
