package client

import (
	"context"
	"net/url"
	"time"
)

// Counted says how complete a report of visits is.
type Counted struct {
	// CountedUntil is a time such that the report has all visits that reached the cluster's log before it. A visit
	// reaches the log about a second after its redirect.
	CountedUntil time.Time `json:"counted_until,omitzero"`
	// Lagging is set if later visits wait to be counted; see [Client.WaitForVisits]. Otherwise CountedUntil is the
	// time of the read.
	Lagging bool `json:"lagging,omitempty"`
}

// maxVisitsWait is longer than the three minutes after which a node ends the wait. It matters if something between the
// client and the node repeats an answer.
const maxVisitsWait = 4 * time.Minute

// WaitForVisits returns once all reports and lists include the visits that are in the cluster's log now. A busy
// cluster counts visits in rounds, a minute apart, and WaitForVisits starts the next round at once. So it returns
// within seconds, and at once if the cluster is quiet. It fails after three minutes, or if the disks are full.
// Config.Timeout applies to each step of about a second.
//
// Call it before a final report, not before each read.
func (c *Client) WaitForVisits(ctx context.Context) error {
	type step struct {
		NextCursor string `json:"next_cursor"`
	}
	patient := func(o *options) { o.hold = attemptTimeout } // a node that holds this call is not slow

	ctx, cancel := context.WithTimeout(ctx, maxVisitsWait)
	defer cancel()

	for query := (url.Values{}); ; {
		got, err := read[step](ctx, c, "/v1/visits/wait", query, []Option{patient})
		if err != nil || got.NextCursor == "" {
			return err
		}
		query = url.Values{"cursor": {got.NextCursor}}
	}
}
