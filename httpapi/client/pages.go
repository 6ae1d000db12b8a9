package client

import (
	"bytes"
	"context"
	"encoding/json"
	"iter"
	"sync"
)

// Links returns all links that match q, in its order. It reads pages as the loop needs them;
// see LinkPages. An error ends the sequence.
func (c *Client) Links(ctx context.Context, q LinkQuery, opts ...Option) iter.Seq2[Link, error] {
	return itemsOf(c.LinkPages(ctx, q, opts...), func(page LinkPage) []Link { return page.Links })
}

// LinkPages iterates over the pages of ListLinks, from q.Cursor to the last page. q.Limit is the size of a page, not a
// limit on the total. Config.Timeout applies to each page. An error ends the sequence. To resume, call LinkPages again
// with the NextCursor of the last page that you received.
func (c *Client) LinkPages(ctx context.Context, q LinkQuery, opts ...Option) iter.Seq2[LinkPage, error] {
	if optionsOf(opts).readAhead {
		return c.linkPagesAhead(ctx, q, opts)
	}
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

// itemsOf returns the items of all pages. An error ends the sequence.
func itemsOf[P, T any](all iter.Seq2[P, error], items func(P) []T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for page, err := range all {
			if err != nil {
				yield(*new(T), err)
				return
			}
			for _, item := range items(page) {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

// WithReadAhead makes Links and LinkPages request and decode a few pages before the loop needs
// them. That is faster if the loop reads the whole list.
func WithReadAhead() Option {
	return func(o *options) { o.readAhead = true }
}

// pagesAhead bounds the pages that wait for the loop. Decoding a page takes about twice as long
// as serving it.
const pagesAhead = 3

// linkPagesAhead requests one page after the other, and decodes them concurrently.
func (c *Client) linkPagesAhead(ctx context.Context, q LinkQuery, opts []Option) iter.Seq2[LinkPage, error] {
	return func(yield func(LinkPage, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		queue := make(chan func() (LinkPage, error), pagesAhead)
		defer func() {
			cancel()
			for range queue { // until the next request has failed
			}
		}()

		go func(q LinkQuery) {
			defer close(queue)
			for more := true; more; more = q.Cursor != "" {
				got, err := c.get(ctx, "/v1/links", q.values(), opts, new(LinkPage))
				decode := sync.OnceValues(func() (LinkPage, error) { return decodeLinkPage(got, err) })
				go decode()
				queue <- decode
				if err != nil {
					return
				}
				q.Cursor = nextCursor(got.body)
			}
		}(q)

		for decode := range queue {
			if page, err := decode(); !yield(page, err) || err != nil {
				return
			}
		}
	}
}

// nextCursor returns the next_cursor of a page. Nodes write it last, so it is usually enough to
// parse the end.
func nextCursor(body []byte) string {
	var page struct {
		Next string `json:"next_cursor"`
	}
	at := bytes.LastIndex(body, []byte(`,"next_cursor":`))
	if at < 0 || json.Unmarshal(append([]byte("{"), body[at+1:]...), &page) != nil {
		_ = json.Unmarshal(body, &page) // decodeLinkPage reports the error
	}
	return page.Next
}
