package client

import (
	"context"
	"net/http"
)

// KeepForever is the KeepExpired of a cluster that never deletes expired links.
const KeepForever = "forever"

// Retention says how long a cluster keeps a link after it has expired. Then it deletes the link
// with its statistics.
type Retention struct {
	// KeepExpired is a number of whole days from "1d" to "36500d", or KeepForever, which is the default.
	KeepExpired string `json:"keep_expired"`
}

const retentionPath = "/v1/cluster/retention"

// Retention returns how long the cluster keeps expired links.
func (c *Client) Retention(ctx context.Context, opts ...Option) (Retention, error) {
	return read[Retention](ctx, c, retentionPath, nil, opts)
}

// SetRetention sets how long the cluster keeps a link after the link has expired. The setting also applies to links
// that have already expired, so a shorter time can delete links at once. In that case the call fails with
// CodeLinksDue, unless force is true.
func (c *Client) SetRetention(ctx context.Context, r Retention, force bool, opts ...Option) (Retention, error) {
	return write[Retention](ctx, c, http.MethodPut, retentionPath, struct {
		Retention
		Force bool `json:"force,omitempty"`
	}{r, force}, opts)
}
