package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func ExampleClient_Take() {
	c, err := client.New(client.Config{Addrs: []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()

	taken, err := c.Take(ctx, "default", 3) // any node will do; if one fails, the client tries the next
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("nobody else gets", taken.Keys[0])

	// Returning is optional. It lets kgs issue the keys that you did not need.
	returned, err := c.Return(ctx, taken.Receipt, taken.Keys[1:])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(returned, "keys returned")
}

// This example needs a redeemable key space:
//
//	kgs keyspace create gifts --redeemable --alphabet crockford32 --length 12
func ExampleClient_Redeem() {
	c, err := client.New(client.Config{Addrs: []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()

	issued, err := c.Take(ctx, "gifts", 1, client.WithTerms(client.CodeTerms{Label: "welcome"}))
	if err != nil {
		log.Fatal(err)
	}

	// The reference names the order. The same order can retry at any time, and uses the code once.
	redemption, err := c.Redeem(ctx, "gifts", issued.Keys[0], "order-1001")
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		fmt.Println("the code may be redeemed: retry with the same reference, or call Undo")
	case client.HasCode(err, client.CodeCodeRedeemed):
		fmt.Println("another order has used the code")
	case err != nil:
		log.Fatal(err)
	default:
		fmt.Println("redeemed; uses left:", redemption.UsesLeft)
	}
}

func ExampleClient_CreateLink() {
	c, err := client.New(client.Config{Addrs: []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()

	link, err := c.CreateLink(ctx, client.NewLink{URL: "https://go.dev/doc/", Alias: "go-doc"}, client.WithIdempotencyKey("order-17"))
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		fmt.Println("the link may exist: repeat the call with the same idempotency key")
	case client.HasCode(err, client.CodeAliasTaken):
		fmt.Println("choose another alias")
	case err != nil:
		log.Fatal(err)
	default:
		fmt.Println(link.ShortURL)
	}
}

func ExampleClient_Links() {
	c, err := client.New(client.Config{Addrs: []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()

	for link, err := range c.Links(ctx, client.LinkQuery{Tag: "go"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(link.Key, link.URL)
	}
}

// This example keeps a copy of all links up to date.
func ExampleClient_WatchLinks() {
	c, err := client.New(client.Config{Addrs: []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()

	for {
		urls, after := map[string]string{}, ""
		for page, err := range c.LinkPages(ctx, client.LinkQuery{Limit: 1000}) {
			if err != nil {
				log.Fatal(err)
			}
			if after == "" {
				after = page.WatchAfter()
			}
			for _, link := range page.Links {
				urls[link.Key] = link.URL
			}
		}
		err := c.WatchLinks(ctx, after, client.LinkHandler{
			Put: func(link client.Link) error {
				urls[link.Key] = link.URL
				return nil
			},
			Delete: func(key string) error {
				delete(urls, key)
				return nil
			},
		})
		if !client.HasCode(err, client.CodeWatchGone) { // after a restore, for example, start again
			log.Fatal(err)
		}
	}
}

func ExampleClient_NewPool() {
	c, err := client.New(client.Config{Addrs: []string{"http://127.0.0.1:8080", "http://127.0.0.1:8081"}})
	if err != nil {
		return
	}
	defer c.Close()
	pool, err := c.NewPool(client.PoolConfig{})
	if err != nil {
		return
	}
	defer pool.Close(context.Background())
	key, err := pool.Take(context.Background())
	fmt.Println(key, err)
}
