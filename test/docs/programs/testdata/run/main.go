// Run holds all frozen programs, so that the test links only once. The first argument names the program.
package main

import (
	"os"
	"slices"

	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/client"
	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/cluster"
	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/first"
	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/httpapi"
	_ "github.com/kgs-cluster/kgs/test/docs/programs/testdata/names"
	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/pool"
	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/shop"
	"github.com/kgs-cluster/kgs/test/docs/programs/testdata/tls"
)

var programs = map[string]func(){
	"first":             first.Main,
	"pool":              pool.Main,
	"shop":              shop.Main,
	"tls":               tls.Main,
	"cluster":           cluster.Example,
	"httpapi":           httpapi.Example_embeddedNode,
	"client.CreateLink": client.ExampleClient_CreateLink,
	"client.Links":      client.ExampleClient_Links,
	"client.NewPool":    client.ExampleClient_NewPool,
	"client.Redeem":     client.ExampleClient_Redeem,
	"client.Take":       client.ExampleClient_Take,
	"client.WatchLinks": client.ExampleClient_WatchLinks,
}

func main() {
	program := programs[os.Args[1]]
	os.Args = slices.Delete(os.Args, 1, 2)
	program()
}
