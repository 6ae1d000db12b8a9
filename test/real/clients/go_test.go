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
	var pools sync.Map // those that outlive an order, by their names
	return func(o order) result {
		fresh, err := client.New(client.Config{
			Addrs:    o.Addrs,
			Token:    o.Token,
			Timeout:  time.Duration(o.TimeoutMS) * time.Millisecond,
			MaxCalls: o.MaxCalls,
		})
		if err != nil {
			return result{Outcome: "crashed", Message: err.Error()}
		}
		c, _ := clients.LoadOrStore(fmt.Sprint(o.Addrs, o.Token, o.TimeoutMS, o.MaxCalls), fresh)
		r, err := runInGo(t.Context(), c.(*client.Client), &pools, o)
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

func runInGo(ctx context.Context, c *client.Client, pools *sync.Map, o order) (r result, err error) {
	once := client.WithIdempotencyKey(o.IdempotencyKey)
	switch o.Op {
	case "take":
		taken, err := c.Take(ctx, o.Keyspace, o.Count, once)
		return result{Keys: taken.Keys, Receipt: taken.Receipt, Warning: taken.Warning}, err
	case "return":
		r.Returned, err = c.Return(ctx, o.Receipt, o.Keys, once)
	case "pool":
		return usePool(ctx, c, o)
	case "pool take", "pool close":
		return useNamedPool(ctx, c, pools, o)
	case "exclude":
		if o.RevokeIssued || o.DryRun {
			r.Exclusion, err = c.ExcludeWith(ctx, o.Keyspace, o.Keys, client.ExcludeOptions{RevokeIssued: o.RevokeIssued, DryRun: o.DryRun})
		} else {
			r.Exclusion, err = c.Exclude(ctx, o.Keyspace, o.Keys)
		}
	case "inspect":
		r.KeyState, err = c.Inspect(ctx, o.Keyspace, o.Key)
	case "keyspace":
		space, err := c.Keyspace(ctx, o.Keyspace)
		return result{Keyspaces: []client.Keyspace{space}}, err
	case "keyspaces":
		r.Keyspaces, err = c.Keyspaces(ctx)
	case "all keyspaces":
		r.Keyspaces, err = c.AllKeyspaces(ctx)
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
	default:
		return useCodes(ctx, c, o)
	}
	return r, err
}

func useCodes(ctx context.Context, c *client.Client, o order) (r result, err error) {
	switch o.Op {
	case "issue":
		ttl, _ := time.ParseDuration(o.TTL) // 0 without one
		taken, err := c.Take(ctx, vouchers, o.Count, client.WithTerms(client.CodeTerms{
			Label:     o.Label,
			Uses:      uint64(o.Uses),
			TTL:       ttl,
			ExpiresAt: o.ExpiresAt,
			NotBefore: o.NotBefore,
		}))
		return result{Keys: taken.Keys, Take: taken.Take, ExpiresAt: taken.ExpiresAt, NotBefore: taken.NotBefore}, err
	case "verify":
		code, err := c.Verify(ctx, vouchers, o.Key)
		r = result{
			State:     code.State,
			Take:      code.Take,
			Label:     code.Label,
			UsesLeft:  int(code.UsesLeft),
			NotBefore: code.NotBefore,
			Expires:   code.ExpiresAt.After(time.Now()),
		}
		for _, redemption := range code.Redemptions {
			r.References = append(r.References, redemption.Reference)
		}
		return r, err
	case "redeem":
		redemption, err := c.Redeem(ctx, vouchers, o.Key, o.Reference, client.WithIdempotencyKey(o.IdempotencyKey))
		return result{UsesLeft: int(redemption.UsesLeft), Replayed: redemption.Meta.Replayed}, err
	case "undo":
		undone, err := c.Undo(ctx, vouchers, o.Key, o.Reference)
		return result{Undone: undone.Undone, UsesLeft: int(undone.UsesLeft), Replayed: undone.Meta.Replayed}, err
	case "revoke code":
		revoked, err := c.RevokeCode(ctx, vouchers, o.Key)
		return result{Replayed: revoked.Meta.Replayed}, err
	case "revoke take", "revoke":
		revoked, err := c.RevokeTake(ctx, vouchers, o.Take)
		return result{Revoked: int(revoked.Revoked), Replayed: revoked.Meta.Replayed}, err
	case "redemptions":
		for redemption, failure := range c.Redemptions(ctx, vouchers, o.Label) {
			if err = failure; redemption.UndoneAt.IsZero() {
				r.References = append(r.References, redemption.Reference)
			}
		}
	case "counts":
		for label, failure := range c.Labels(ctx, vouchers) {
			if err = failure; label.Label == o.Label {
				r.Issued = int(label.Codes.Issued)
			}
		}
		for take, failure := range c.Takes(ctx, vouchers, o.Label) {
			r.Take, err = take.ID, errors.Join(err, failure)
		}
	}
	return r, err
}

func usePool(ctx context.Context, c *client.Client, o order) (r result, err error) {
	pool, err := c.NewPool(client.PoolConfig{Keyspace: o.Keyspace, Min: 8, Max: 32})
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
	takers.Wait()
	if err == nil {
		r.Returned, err = pool.Close(ctx)
	}
	return r, err
}

func useNamedPool(ctx context.Context, c *client.Client, pools *sync.Map, o order) (r result, err error) {
	fresh, err := c.NewPool(client.PoolConfig{Min: o.Min, Max: o.Max})
	if err != nil {
		return r, err
	}
	stored, _ := pools.LoadOrStore(o.Pool, fresh)
	pool := stored.(*client.Pool)

	if o.Op == "pool close" {
		r.Returned, err = pool.Close(ctx)
		return r, err
	}
	for range o.Count {
		key, err := pool.Take(ctx)
		if err != nil {
			return r, err
		}
		r.Keys = append(r.Keys, key)
	}
	return r, nil
}
