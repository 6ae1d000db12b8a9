package client

import (
	"context"
	"errors"
	"iter"
	"net/http"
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

// TakeChanges is the new expiry of a take. Set exactly one field.
type TakeChanges struct {
	ExpiresAt time.Time
	TTL       time.Duration // from now on
	NoExpiry  bool
}

// UpdatedTake is the result of UpdateTake.
type UpdatedTake struct {
	Take      string    `json:"take"`
	Codes     int       `json:"codes"`               // including redeemed and revoked ones
	ExpiresAt time.Time `json:"expires_at,omitzero"` // zero: never
	Meta      Meta      `json:"-"`
}

// UpdateTake changes when the codes of a take expire. Expired codes become valid again, unless
// they are redeemed or revoked. It needs the role admin. If the whole take was revoked, the
// error has CodeCodeRevoked.
func (c *Client) UpdateTake(ctx context.Context, keyspace, take string, changes TakeChanges, opts ...Option) (u UpdatedTake, err error) {
	expiry := termsJSON{ExpiresAt: changes.ExpiresAt, TTL: textDuration(changes.TTL)}
	if changes.NoExpiry && expiry != (termsJSON{}) {
		return u, errors.New("TakeChanges: NoExpiry excludes ExpiresAt and TTL")
	}

	var body any = expiry
	if changes.NoExpiry {
		body = map[string]string{"expires_at": ""}
	}

	path := "/v1/keyspaces/" + url.PathEscape(keyspace) + "/takes/" + url.PathEscape(take)
	u.Meta, err = c.mutate(ctx, http.MethodPatch, path, body, opts, &u)
	return u, err
}

// Takes returns the takes of a redeemable key space, the oldest first. Unless label is "", it
// returns only those with that label. It reads pages as the loop needs them. An error ends the
// sequence.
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
