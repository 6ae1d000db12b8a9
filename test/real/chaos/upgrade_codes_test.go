package chaos

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// At each step of a rolling upgrade, every node issues a batch. Every node lists all batches
// as they were issued.
func TestListsOfCodesDuringAnUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("builds another binary")
	}
	t.Parallel()
	c := proc.Layout{Nodes: 3, Binary: buildPrevious(t)}.Start(t)

	// About a twentieth of the keys have a blocked word.
	space := client.NewKeyspace{
		Name:       "gifts",
		Alphabet:   "digits",
		Length:     12,
		Check:      true,
		Redeemable: true,
		Blocklist:  []string{"000", "111", "123", "666"},
	}
	proc.Until(t, check.Patience, func() (bool, string) {
		_, err := connect(c.Nodes[0].URL).CreateKeyspace(t.Context(), space)
		return err == nil, fmt.Sprint(err)
	})

	files := map[string]string{} // by the id of the batch
	issueAndList := func() {
		for _, node := range c.Nodes {
			batch := check.Must(connect(node.URL).Take(t.Context(), space.Name, 500))
			files[batch.Take] = strings.Join(batch.Keys, "\n") + "\n"
		}

		for _, node := range c.Nodes {
			for take, file := range files {
				args := []string{"codes", "list", "--keyspace", space.Name, "--take", take, "--to", "text", "--addr", node.URL}
				out, err := exec.CommandContext(t.Context(), proc.Binary(t), args...).CombinedOutput()
				if err != nil || string(out) != file {
					t.Fatalf("%s lists the batch %s as %.200q (%v), want %.200q", node.ID, take, out, err, file)
				}
			}
		}
	}

	issueAndList()
	for _, node := range c.Nodes {
		check.Equal(t, node.Stop(), 0)
		node.Binary = ""
		node.Start()
		node.WaitReady(check.Patience)
		issueAndList()
	}
}
