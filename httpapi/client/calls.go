package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// read sends a GET request and decodes the JSON response.
func read[T any](ctx context.Context, c *Client, path string, query url.Values, opts []Option) (result T, err error) {
	got, err := c.get(ctx, path, query, opts, &result)
	if err == nil {
		err = got.decode(&result)
	}
	return result, err
}

func (c *Client) get(ctx context.Context, path string, query url.Values, opts []Option, result any) (*answer, error) {
	if optionsOf(opts).local {
		if query == nil {
			query = url.Values{}
		}
		query.Set("consistency", "local")
	}
	return c.do(ctx, &call{
		method: http.MethodGet,
		path:   path,
		query:  query,
		result: result,
		hold:   optionsOf(opts).hold,
	})
}

// setNonEmpty adds a parameter to a query, unless its value is "".
func setNonEmpty(query url.Values, name, value string) {
	if value != "" {
		query.Set(name, value)
	}
}

// write sends a mutation and decodes the JSON response.
func write[T any](ctx context.Context, c *Client, method, path string, body any, opts []Option) (result T, err error) {
	_, err = c.mutate(ctx, method, path, body, opts, &result)
	return result, err
}

// mutate is exchange for a request with an idempotency key.
func (c *Client) mutate(ctx context.Context, method, path string, body any, opts []Option, into any) (Meta, error) {
	return c.exchange(ctx, &call{
		method:         method,
		path:           path,
		idempotencyKey: keyOrNew(optionsOf(opts).idempotencyKey),
	}, body, into)
}

// exchange runs a call with body as JSON, and decodes the JSON response. Both the body and the destination for the
// response may be nil.
func (c *Client) exchange(ctx context.Context, call *call, body, into any) (Meta, error) {
	got, err := c.answerTo(ctx, call, body, into)
	if got == nil {
		return Meta{}, err
	}
	return got.meta(), err
}

// createOrFind is exchange for a call that is answered with 201 if it creates something, and with 200 if
// that has existed.
func (c *Client) createOrFind(ctx context.Context, call *call, body, into any) (existed bool, err error) {
	got, err := c.answerTo(ctx, call, body, into)
	return err == nil && got.status == http.StatusOK, err
}

// answerTo is exchange, but returns the whole response, or nil if there is none.
func (c *Client) answerTo(ctx context.Context, call *call, body, into any) (*answer, error) {
	if body != nil {
		if err := call.setJSON(body); err != nil {
			return nil, err
		}
	}

	call.result = into
	got, err := c.do(ctx, call)
	if err != nil {
		return nil, err
	}
	if into != nil {
		err = got.decode(into)
	}
	return got, err
}

// keyedPost returns a POST with an idempotency key.
func keyedPost(path string, opts []Option) *call {
	return &call{method: http.MethodPost, path: path, idempotencyKey: keyOrNew(optionsOf(opts).idempotencyKey)}
}

// textDuration is a duration as the API expects it.
type textDuration time.Duration

func (d textDuration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }
