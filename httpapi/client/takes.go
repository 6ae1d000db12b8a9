package client

import (
	"context"
	"iter"
	"net/url"
	"time"
)

// CodeCounts counts the codes of a key space, a label or a take.
type CodeCounts struct {
	Issued      uint64 `json:"issued"`
	Redeemed    uint64 `json:"redeemed"`    // codes without a use left
	Redemptions uint64 `json:"redemptions"` // without those that were undone
	Revoked     uint64 `json:"revoked"`     // codes, including redeemed ones
}

// Take describes the codes that one call of Client.Take has issued.
type Take struct {
	ID        string     `json:"id"`
	Label     string     `json:"label,omitempty"`
	Owner     string     `json:"owner,omitempty"`
	Uses      uint64     `json:"uses"` // of each code
	CreatedAt time.Time  `json:"created_at"`
	ExpiresAt time.Time  `json:"expires_at,omitzero"`
	RevokedAt time.Time  `json:"revoked_at,omitzero"`
	Codes     CodeCounts `json:"codes"`
}

// Label counts the codes of all takes with one label. Takes without a label count under "".
type Label struct {
	Label string     `json:"label"`
	Codes CodeCounts `json:"codes"`
}

// Takes returns the takes of a redeemable key space, the oldest first. Unless label is "", it returns only those with
// that label. It reads pages as the loop needs them. An error ends the sequence.
func (c *Client) Takes(ctx context.Context, keyspace, label string, opts ...Option) iter.Seq2[Take, error] {
	return codeList(ctx, c, keyspace, "takes", label, opts, func(p codePage) []Take { return p.Takes })
}

// Labels is like Takes for the labels, in alphabetical order.
func (c *Client) Labels(ctx context.Context, keyspace string, opts ...Option) iter.Seq2[Label, error] {
	return codeList(ctx, c, keyspace, "labels", "", opts, func(p codePage) []Label { return p.Labels })
}

// Redemptions is like Takes for the redemptions. It includes those that were undone.
func (c *Client) Redemptions(ctx context.Context, keyspace, label string, opts ...Option) iter.Seq2[Redemption, error] {
	return codeList(ctx, c, keyspace, "redemptions", label, opts, func(p codePage) []Redemption { return p.Redemptions })
}

// codePage is a page of any of the three lists.
type codePage struct {
	Takes       []Take       `json:"takes"`
	Labels      []Label      `json:"labels"`
	Redemptions []Redemption `json:"redemptions"`
	Next        string       `json:"next_cursor"`
}

const codePageSize = 1000

func codeList[T any](ctx context.Context, c *Client, keyspace, list, label string, opts []Option, items func(codePage) []T) iter.Seq2[T, error] {
	all := pages("", func(cursor string) (page codePage, next string, err error) {
		query := pageQuery(codePageSize, cursor)
		setNonEmpty(query, "label", label)
		page, err = read[codePage](ctx, c, "/v1/keyspaces/"+url.PathEscape(keyspace)+"/"+list, query, opts)
		return page, page.Next, err
	})
	return itemsOf(all, items)
}
