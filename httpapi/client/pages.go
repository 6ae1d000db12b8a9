package client

import (
	"context"
	"iter"
)

// Links returns all links that match q, ordered by key. It reads pages as the loop needs them; see LinkPages. An
// error ends the sequence.
func (c *Client) Links(ctx context.Context, q LinkQuery, opts ...Option) iter.Seq2[Link, error] {
	return func(yield func(Link, error) bool) {
		for page, err := range c.LinkPages(ctx, q, opts...) {
			if err != nil {
				yield(Link{}, err)
				return
			}
			for _, link := range page.Links {
				if !yield(link, nil) {
					return
				}
			}
		}
	}
}

// LinkPages returns the pages of ListLinks, from q.Cursor to the last one. q.Limit is the size of a page, not a
// limit on the total. Config.Timeout applies to each page. An error ends the sequence; the NextCursor of the
// previous page resumes it.
func (c *Client) LinkPages(ctx context.Context, q LinkQuery, opts ...Option) iter.Seq2[LinkPage, error] {
	return pages(q.Cursor, func(cursor string) (LinkPage, string, error) {
		q := q
		q.Cursor = cursor
		page, err := c.ListLinks(ctx, q, opts...)
		return page, page.NextCursor, err
	})
}

// KeyRowPages returns all pages of KeyRows, each with up to limit rows. An error ends the sequence.
func (c *Client) KeyRowPages(ctx context.Context, keyspace string, table KeyTable, limit int, opts ...Option) iter.Seq2[KeyRowPage, error] {
	return pages("", func(cursor string) (KeyRowPage, string, error) {
		page, err := c.KeyRows(ctx, keyspace, table, limit, cursor, opts...)
		return page, page.NextCursor, err
	})
}

// pages follows cursors until get returns an error or no next one.
func pages[P any](first string, get func(cursor string) (page P, next string, err error)) iter.Seq2[P, error] {
	return func(yield func(P, error) bool) {
		for cursor := first; ; {
			page, next, err := get(cursor)
			if !yield(page, err) || err != nil || next == "" {
				return
			}
			cursor = next
		}
	}
}
