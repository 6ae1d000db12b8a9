package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func main() {
	ctx := context.Background()
	kgs, err := client.New(client.Config{
		Addrs: []string{"localhost:8080", "localhost:8081", "localhost:8082"},
		Token: os.Getenv("KGS_TOKEN"), // not needed in this guide
	})
	if err != nil {
		log.Fatal(err)
	}
	pool, err := kgs.NewPool(client.PoolConfig{Keyspace: "orders"})
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close(ctx) // returns the unused keys

	for range 1000 {
		key, err := pool.Take(ctx)
		if err != nil {
			log.Fatal(err)
		}
		orderNo, err := strconv.Atoi(key)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(orderNo)
	}
}
