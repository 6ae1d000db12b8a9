package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func main() {
	nodes := []string{"localhost:8080", "localhost:8081", "localhost:8082"}
	kgs, err := client.New(client.Config{Addrs: nodes, Token: os.Getenv("KGS_TOKEN")})
	if err != nil {
		log.Fatal(err)
	}
	defer kgs.Close()

	ctx := context.Background()
	taken, err := kgs.Take(ctx, "default", 1)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(taken.Keys[0])

	link, err := kgs.CreateLink(ctx, client.NewLink{URL: "https://example.com/"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(link.ShortURL)
}
