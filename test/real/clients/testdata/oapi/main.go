// This program takes a key and redeems a code through a client that oapi-codegen generates beside it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	_ "github.com/oapi-codegen/runtime" // the generated file needs it, and go mod tidy does not see that file
)

func main() {
	ctx := context.Background()
	api, err := NewClientWithResponses(os.Args[1])
	exitOn(err)

	taken, err := api.TakeKeysWithResponse(ctx, nil, TakeKeys{})
	exitOn(err)
	fmt.Println("length of a key:", len(taken.JSON201.Keys[0]))

	usage, err := api.GetKeyspaceWithResponse(ctx, "default", nil)
	exitOn(err)
	fmt.Printf("size: %T(%[1]d)\n", usage.JSON200.Size)

	gifts := NewKeyspace{Name: "gifts", Alphabet: "crockford32", Length: 12, Redeemable: new(true)}
	_, err = api.CreateKeyspaceWithResponse(ctx, nil, gifts)
	exitOn(err)
	codes, err := api.TakeKeysWithResponse(ctx, nil, TakeKeys{Keyspace: &gifts.Name})
	exitOn(err)

	use := UseCode{Keyspace: &gifts.Name, Code: codes.JSON201.Keys[0], Reference: "order-1"}
	first, err := api.RedeemCodeWithResponse(ctx, nil, use)
	exitOn(err)
	fmt.Println("uses left:", first.JSON200.UsesLeft)

	use.Reference = "order-2"
	second, err := api.RedeemCodeWithResponse(ctx, nil, use)
	exitOn(err)
	fmt.Println("another order:", second.ApplicationproblemJSON409.Code)
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
