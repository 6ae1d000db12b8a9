package client

import (
	"context"
	"iter"
	"net/url"
	"strconv"
	"time"
)

// VisitedLinks are links with their visits in a range.
type VisitedLinks struct {
	Links       []VisitedLink `json:"links"`
	Since       time.Time     `json:"since"`
	Before      time.Time     `json:"before"`
	Zone        string        `json:"tz"`
	WithoutBots bool          `json:"without_bots,omitempty"`
	// Unranked is 0 if the top links are certain. Otherwise the search has run out of time, and
	// a link that it has not seen can have up to this many visits.
	Unranked   int    `json:"unranked,omitempty"`
	NextCursor string `json:"next_cursor,omitempty"` // "" on the last page
	Counted
}

// VisitedLink is a link with its visits. Visits, Bots and Approximate are as in a VisitReport.
type VisitedLink struct {
	Key         string   `json:"key"`
	Domain      string   `json:"domain,omitempty"`
	ShortURL    string   `json:"short_url"`
	URL         string   `json:"url"`
	Title       string   `json:"title,omitempty"`
	Tags        []string `json:"tags,omitempty"`
	Visits      int      `json:"visits"`
	Bots        int      `json:"bots"`
	Approximate int      `json:"approximate,omitempty"`
	AllTime     int      `json:"all_time"` // has bots if Visits has
	// FirstVisit and LastVisit are the start of the quarters of an hour with the first and the last of Visits.
	FirstVisit time.Time `json:"first_visit,omitempty,omitzero"`
	LastVisit  time.Time `json:"last_visit,omitempty,omitzero"`
}

// TopLinks returns the links with the most visits in a range, among those with a tag, or all
// for "". limit is 1 to 1000, or 0 for 10. It leaves out bots unless q asks for them.
func (c *Client) TopLinks(ctx context.Context, tag string, q VisitQuery, limit int, opts ...Option) (VisitedLinks, error) {
	query := q.valuesFor(tag)
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	patient := func(o *options) { o.hold = batchTimeout } // the node may have to read the counts of all links
	return read[VisitedLinks](ctx, c, "/v1/visits/top", query, append([]Option{patient}, opts...))
}

// VisitedLinkPages returns, page by page, the links that have a tag, or all links if tag is "". The links are sorted by
// key, and each comes with its visits in the time range of q. Visits of bots are left out unless q asks for them.
// Config.Timeout applies to each page, and an error ends the sequence.
func (c *Client) VisitedLinkPages(ctx context.Context, tag string, q VisitQuery, opts ...Option) iter.Seq2[VisitedLinks, error] {
	return func(yield func(VisitedLinks, error) bool) {
		q := q
		pages("", func(cursor string) (page VisitedLinks, next string, err error) {
			query := q.valuesFor(tag)
			query.Set("limit", "1000")
			setFilters(query, q.Title, q.Visited)
			setNonEmpty(query, "cursor", cursor)
			page, err = read[VisitedLinks](ctx, c, "/v1/visits/links", query, opts)
			q.Since = page.Since
			q.Before = page.Before
			q.Last = 0 // a new day must not move the range
			return page, page.NextCursor, err
		})(yield)
	}
}

// Reach says how many of the links with a tag a person has ever visited.
type Reach struct {
	Visited int `json:"visited"`
	Links   int `json:"links"`
	Counted
}

// Reach counts the visited links with a tag. The node may read every one of these links, so do not poll it.
func (c *Client) Reach(ctx context.Context, tag string, opts ...Option) (Reach, error) {
	patient := func(o *options) { o.hold = batchTimeout }
	return read[Reach](ctx, c, "/v1/visits/reach", url.Values{"tag": {tag}}, append([]Option{patient}, opts...))
}

// setFilters sends an empty title too, so that the node refuses it.
func setFilters(query url.Values, title *string, visited *bool) {
	if title != nil {
		query.Set("title", *title)
	}
	if visited != nil {
		query.Set("visited", strconv.FormatBool(*visited))
	}
}

func (q VisitQuery) valuesFor(tag string) url.Values {
	query := q.values()
	setNonEmpty(query, "tag", tag)
	return query
}
