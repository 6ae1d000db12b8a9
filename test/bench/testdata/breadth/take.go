// Take is the minimal Go program with which make bench-breadth compares the start of the kgs command.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func main() {
	api, err := client.New(client.Config{
		Addrs:   []string{os.Getenv("KGS_ADDR")},
		Token:   os.Getenv("KGS_TOKEN"),
		Timeout: 5 * time.Minute,
	})
	if err != nil {
		log.Fatal(err)
	}

	taken, err := api.Take(context.Background(), "default", 1)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(taken.Keys[0])
}
