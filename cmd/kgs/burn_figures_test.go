package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// ordersWithExclusions creates the key space "orders", and excludes 3 % of its keys.
func ordersWithExclusions(t *testing.T) {
	wantRun(t, cli.ExitOK, "keyspace create orders --alphabet digits --length 6 --standalone")
	wantRun(t, cli.ExitOK, "keys exclude --keyspace orders "+clitest.WriteFile(t, numberLines(30_000)))
}

func countersOfOrders(t *testing.T) (space client.Keyspace) {
	stats := kgs.Run(t, "", "keyspace", "stats", "orders", "--json").Want(t, cli.ExitOK)
	check.NoError(t, json.Unmarshal([]byte(stats.Stdout), &space))
	return space
}

func TestP14_ARestorePrintsTheCounters(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	ordersWithExclusions(t)
	file := filepath.Join(t.TempDir(), "backup")
	wantRun(t, cli.ExitOK, "snapshot save "+file)

	for range 2 {
		wantRun(t, cli.ExitOK, "keys take -n 20000 --keyspace orders")
		restored := kgs.Run(t, "", "snapshot", "restore", file).Want(t, cli.ExitOK).Stdout
		status := kgs.Run(t, "", "snapshot", "status", "--wait").Want(t, cli.ExitOK).Stdout

		space := countersOfOrders(t)
		for _, got := range []string{restored, status} {
			clitest.CheckContains(t, got, fmt.Sprintf("orders, length 6: %d keys burned,", space.Burned), fmt.Sprintf(" on, %d left\n", space.Left))
		}
	}
}

func TestP14_ARecoveryPrintsTheCounters(t *testing.T) {
	dir := t.TempDir()
	args := clitest.ServeArgs(t, dir)
	node := kgs.Serve(t, args)
	t.Setenv("KGS_ADDR", node.URL)
	ordersWithExclusions(t)

	// These exclusions lie behind the leases, so they do not reduce the keys that are left.
	issued := kgs.Run(t, "", "keys", "take", "-n", "20000", "--keyspace", "orders").Want(t, cli.ExitOK).Stdout
	wantRun(t, cli.ExitOK, "keys exclude --keyspace orders "+clitest.WriteFile(t, issued))
	node.Stop()

	recoverWith := func(flag string) string {
		line := strings.Fields("cluster recover --floor orders=500000 " + flag)
		return kgs.RunContext(t.Context(), "", append(line, "--data-dir", dir)...).Want(t, cli.ExitOK).Stdout
	}
	var preview struct{ Costs []backup.FloorCost }
	check.NoError(t, json.Unmarshal([]byte(recoverWith("--json")), &preview))
	recovered := recoverWith("--yes")

	t.Setenv("KGS_ADDR", kgs.Serve(t, args).URL)
	space := countersOfOrders(t)
	clitest.CheckContains(t, recovered, fmt.Sprintf("orders: %d keys burned, %d left\n", space.Burned, space.Left))

	isNear := func(a, b uint64) bool { return max(a, b)-min(a, b) < 1000 }
	if cost := preview.Costs[1]; !isNear(cost.Burned, space.Burned) || !isNear(cost.Left, space.Left) {
		t.Errorf("the preview says %+v, want about %d burned and %d left", cost, space.Burned, space.Left)
	}
}
