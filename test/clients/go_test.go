package clients

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// goDriver runs orders with the Go client.
func goDriver(t *testing.T) driver {
	var clients sync.Map
	return func(o order) result {
		fresh, err := client.New(client.Config{Addrs: o.Addrs, Token: o.Token, Timeout: time.Duration(o.TimeoutMS) * time.Millisecond})
		if err != nil {
			return result{Outcome: "crashed", Message: err.Error()}
		}
		c, _ := clients.LoadOrStore(fmt.Sprint(o.Addrs, o.TimeoutMS), fresh)
		r, err := runInGo(t.Context(), c.(*client.Client), o)
		return judged(r, err)
	}
}

func judged(r result, err error) result {
	r.Outcome = ok
	if err == nil {
		return r
	}
	r.Outcome, r.Message = failed, err.Error()
	if errors.Is(err, client.ErrOutcomeUnknown) {
		r.Outcome, r.IdempotencyKey = unknown, client.IdempotencyKey(err)
	}
	if refusal, found := errors.AsType[*client.Error](err); found {
		r.Code = refusal.Code
	}
	return r
}

func lineOf(link client.Link) result {
	return result{Outcome: ok, Key: link.Key, URL: link.URL, Title: link.Title}
}

func oneLine(link client.Link, err error) (result, error) {
	if err != nil {
		return result{}, err
	}
	return result{Lines: []result{lineOf(link)}}, nil
}

func runInGo(ctx context.Context, c *client.Client, o order) (r result, err error) {
	once := client.WithIdempotencyKey(o.IdempotencyKey)
	switch o.Op {
	case "take":
		taken, err := c.Take(ctx, "", o.Count, once)
		return result{Keys: taken.Keys, Receipt: taken.Receipt}, err
	case "return":
		r.Returned, err = c.Return(ctx, o.Receipt, o.Keys, once)
	case "pool":
		return usePool(ctx, c, o)
	case "create":
		return oneLine(c.CreateLink(ctx, o.Links[0], once))
	case "batch":
		var lines []client.BatchResult
		lines, err = c.CreateLinks(ctx, o.Links, once)
		for _, line := range lines {
			if line.Err != nil {
				r.Lines = append(r.Lines, judged(result{}, line.Err))
			} else {
				r.Lines = append(r.Lines, lineOf(*line.Link))
			}
		}
	case "get":
		return oneLine(c.GetLink(ctx, o.Key))
	case "update":
		return oneLine(c.UpdateLink(ctx, o.Key, client.LinkChange{Title: &o.Title, IfVersion: &o.Version}, once))
	case "delete":
		err = c.DeleteLinkIfVersion(ctx, o.Key, o.Version, once)
	case "list":
		for link, err := range c.Links(ctx, client.LinkQuery{Tag: o.Tag, Limit: 2}) {
			if err != nil {
				return r, err
			}
			r.Lines = append(r.Lines, lineOf(link))
		}
	}
	return r, err
}

func usePool(ctx context.Context, c *client.Client, o order) (r result, err error) {
	pool, err := c.NewPool(client.PoolConfig{Min: 8, Max: 32})
	if err != nil {
		return r, err
	}
	var mu sync.Mutex
	var takers sync.WaitGroup
	for range o.Count {
		takers.Go(func() {
			key, failure := pool.Take(ctx)
			mu.Lock()
			defer mu.Unlock()
			if failure != nil {
				err = failure
			} else {
				r.Keys = append(r.Keys, key)
			}
		})
	}
	if takers.Wait(); err == nil {
		r.Returned, err = pool.Close(ctx)
	}
	return r, err
}
