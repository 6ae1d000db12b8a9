package client

import (
	"context"
	"iter"
)

// TagCount is a tag with the number of links that have it.
type TagCount struct {
	Tag   string `json:"tag"`
	Links int    `json:"links"`
}

// TagQuery selects a page of tags, in the order of their bytes.
type TagQuery struct {
	Limit  int    // 1 to 1000; default: 100
	Cursor string // NextCursor of the previous page; "": the first page
	Text   string // only tags that contain this text, ignoring case
}

// TagPage is a page of tags. It may be short or even empty before the last page.
type TagPage struct {
	Tags       []TagCount `json:"tags"`
	NextCursor string     `json:"next_cursor"` // "" on the last page
}

// ListTags returns a page of tags. After a restore or an upgrade, a large cluster may fail with
// CodeIndexBuilding.
func (c *Client) ListTags(ctx context.Context, q TagQuery, opts ...Option) (TagPage, error) {
	query := pageQuery(q.Limit, q.Cursor)
	setNonEmpty(query, "q", q.Text)
	return read[TagPage](ctx, c, "/v1/tags", query, opts)
}

// TagPages returns the pages of ListTags, from q.Cursor to the last one. An error ends the
// sequence.
func (c *Client) TagPages(ctx context.Context, q TagQuery, opts ...Option) iter.Seq2[TagPage, error] {
	return pages(q.Cursor, func(cursor string) (TagPage, string, error) {
		page, err := c.ListTags(ctx, TagQuery{q.Limit, cursor, q.Text}, opts...)
		return page, page.NextCursor, err
	})
}

// RenameTag renames a tag on all links, in steps like DeleteLinks. If the new name exists, the
// tags are merged. Of b, only DryRun, Cursor and Progress may be set.
func (c *Client) RenameTag(ctx context.Context, tag, to string, b Bulk) (BulkResult, error) {
	b.Tag = tag
	return c.bulk(ctx, "/v1/tags/rename", bulkBody{Bulk: b, To: to})
}

// DeleteTag removes a tag from all links, like RenameTag. The links stay.
func (c *Client) DeleteTag(ctx context.Context, tag string, b Bulk) (BulkResult, error) {
	b.Tag = tag
	return c.bulk(ctx, "/v1/tags/delete", bulkBody{Bulk: b})
}
