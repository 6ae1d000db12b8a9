package process

import (
	"net/http"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// In 0.14.0, an unset --auth meant local. The admin has missed the changelog, and writes --auth local only
// after the upgrade.
func TestUpgradeWithoutASettingOfAuth(t *testing.T) {
	t.Parallel()
	all := releases.All(t)
	release := all[slices.IndexFunc(all, func(r releases.Release) bool { return r.Name == "0.14.0" })]

	c := proc.Layout{Nodes: 3, Binary: proc.BinaryOf(t, release.Commit), DefaultAuth: true, Untrusted: true}.Start(t)
	kgs(t, "links", "create", "https://go.dev/", "--alias", "golang", "--addr", c.Nodes[0].URL, "--timeout", "1m")

	for _, n := range c.Nodes {
		n.Stop()
	}
	for _, n := range c.Nodes {
		n.Args = slices.DeleteFunc(n.Args, func(arg string) bool { return arg == "--auto-init" })
		n.Binary = ""
		n.Start()
	}
	for _, n := range c.Nodes {
		n.WaitReady(patience)
		check.Contains(t, n.Output.String(), "[WARN]  --auth is unset")
		environment{"KGS_ADDR=" + n.URL}.kgsFails(t, "export KGS_TOKEN", "keys", "take")
		check.Equal(t, statusThroughProxy(t, n.URL+"/golang/qr"), http.StatusOK)
	}

	for _, n := range c.Nodes {
		n.Stop()
		n.Args = append(n.Args, "--auth", "local")
		n.Start()
		n.WaitReady(patience)
		kgs(t, "keys", "take", "--addr", n.URL, "--timeout", "1m")
	}
}

func statusThroughProxy(t *testing.T, url string) int {
	t.Helper()
	r := check.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))
	r.Header.Set("X-Forwarded-For", "203.0.113.7")

	response, err := http.DefaultClient.Do(r)
	check.NoError(t, err)
	response.Body.Close()
	return response.StatusCode
}
