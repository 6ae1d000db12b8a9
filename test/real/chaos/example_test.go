package chaos

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestNoKeyComesTwice(t *testing.T) {
	cluster := proc.Start(t, 3)
	api := check.Must(client.New(client.Config{Addrs: cluster.URLs(), Timeout: time.Minute}))

	seen := map[string]bool{}
	for round := range 20 {
		if round == 10 {
			cluster.Leader().Kill() // the fault
		}

		taken, err := api.Take(t.Context(), "default", 1000)
		check.NoError(t, err)
		for _, key := range taken.Keys {
			check.False(t, seen[key], key+" came twice")
			seen[key] = true
		}
	}
	check.Equal(t, len(seen), 20_000)
}
