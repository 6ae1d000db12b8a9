// Shop issues vouchers, and lets workers race to redeem each. It prints each voucher with the order that got it.
// The key space vouchers is restricted, so KGS_TOKEN is a token that is limited to it.
// shop.ts and shop.py do the same.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func main() {
	count := flag.Int("vouchers", 10_000, "number of vouchers")
	workers := flag.Int("workers", 20, "number of workers, each of which tries every voucher")
	flag.Parse()

	kgs, err := client.New(client.Config{Addrs: strings.Split(os.Getenv("KGS_ADDR"), ","), Token: os.Getenv("KGS_TOKEN")})
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	vouchers, err := kgs.Take(ctx, "vouchers", *count, client.WithTerms(client.CodeTerms{Label: "go-shop", TTL: 30 * 24 * time.Hour}))
	if err != nil {
		log.Fatal(err)
	}
	if vouchers.Warning != "" {
		log.Print(vouchers.Warning)
	}
	var all sync.WaitGroup
	for range *workers {
		all.Go(func() { work(ctx, kgs, vouchers.Keys) })
	}
	all.Wait()
}

func work(ctx context.Context, kgs *client.Client, codes []string) {
	for _, code := range codes {
		order := "order-" + rand.Text()
		discount, err := checkout(ctx, kgs, code, order)
		if err != nil {
			log.Fatal(err)
		}
		if discount {
			fmt.Println(code, order)
		}
	}
}

// checkout reports whether the order gets the discount.
func checkout(ctx context.Context, kgs *client.Client, code, order string) (discount bool, err error) {
	for range 10 {
		if _, err = kgs.Redeem(ctx, "vouchers", code, order); err == nil {
			return true, nil
		}
		if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Status/100 == 4 && !errors.Is(err, client.ErrOutcomeUnknown) {
			if strings.HasPrefix(refusal.Code, "code_") {
				return false, nil // mistyped, not issued, revoked, expired, not valid yet, or another order was first
			}
			return false, err
		}
		// The order may have the voucher already. A retry with the same reference is safe.
	}
	return false, err
}
