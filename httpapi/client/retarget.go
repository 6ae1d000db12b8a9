package client

import "context"

// RetargetResult is the result of [Client.RetargetLinks] so far.
type RetargetResult struct {
	BulkResult
	// AlreadyMoved counts the links that were left alone because they have the new beginning,
	// which starts with the old one.
	AlreadyMoved int               `json:"already_moved,omitempty"`
	Examples     []RetargetExample `json:"examples,omitempty"` // up to 5, and only of a dry run
	Failures     []RetargetFailure `json:"failures,omitempty"` // up to 100 of the links that Failed counts
}

// RetargetExample is a target of a link before and after the change.
type RetargetExample struct {
	Link string `json:"link"` // as Link.Name returns it
	From string `json:"from"`
	To   string `json:"to"`
}

// RetargetFailure says why a link cannot be changed.
type RetargetFailure struct {
	Link   string `json:"link"` // as Link.Name returns it
	Reason string `json:"reason"`
}

const maxExamples, maxFailures = 5, 100

// RetargetLinks rewrites the target URLs of links and of their redirect rules: it replaces the URL prefix given in from
// with the prefix given in to. The old prefix must match a whole host and whole path segments: "https://a.example/doc"
// matches "https://a.example/doc/1", but not "https://a.example/docs".
//
// RetargetLinks works in steps, like DeleteLinks, but the filter may be empty. It does not overwrite concurrent edits,
// and a retry changes no link twice.
func (c *Client) RetargetLinks(ctx context.Context, b Bulk, from, to string) (total RetargetResult, err error) {
	total.BulkResult, err = c.bulk(ctx, "/v1/links/bulk/retarget", bulkBody{
		Bulk: b,
		From: from,
		To:   to,
		decode: func(got *answer) error {
			var step RetargetResult
			err := got.decode(&step)
			total.AlreadyMoved += step.AlreadyMoved
			total.Examples, total.Failures = appendUpTo(total.Examples, step.Examples, maxExamples), appendUpTo(total.Failures, step.Failures, maxFailures)
			return err
		},
	})
	return total, err
}

func appendUpTo[T any](list, more []T, limit int) []T {
	return append(list, more[:min(len(more), limit-len(list))]...)
}
