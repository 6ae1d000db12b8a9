package browser

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// single starts one node without tokens.
func single(t *testing.T) *proc.Node {
	t.Helper()
	findBrowser(t)
	return proc.Start(t, 1).Nodes[0]
}

// guarded starts a node that requires tokens, and returns it with the first admin token.
func guarded(t *testing.T) (node *proc.Node, admin string) {
	t.Helper()
	findBrowser(t)
	c := proc.Start(t, 1, "--auth", "on")
	c.AwaitToken()
	return c.Nodes[0], c.Token
}

// command runs kgs against a node with a token.
func command(t *testing.T, node *proc.Node, token string, args ...string) string {
	t.Helper()
	out, err := exec.Command(proc.Binary(t), append(args, "--addr", node.URL, "--token", token)...).CombinedOutput()
	if err != nil {
		t.Fatalf("kgs %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// tokenOf creates a token with a role, and uses the role as its name.
func tokenOf(t *testing.T, node *proc.Node, admin, role string) (text, id string) {
	t.Helper()
	out := command(t, node, admin, "token", "create", "--role", role, "--name", role)
	found := regexp.MustCompile(`(?m)^token +(kgs_([^_]+)_\S+)$`).FindStringSubmatch(out)
	return found[1], found[2]
}

const personAgent = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"

// visit follows a link like a person's browser does.
func visit(t *testing.T, short, from string) {
	t.Helper()
	r, err := http.NewRequest("GET", short, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("User-Agent", personAgent)
	r.Header.Set("Referer", from)
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusFound {
		t.Fatalf("%s returned status %d", short, response.StatusCode)
	}
}

// seed creates the links k000, k001 and so on, with the tag "seed", and "even" or "odd".
func seed(t *testing.T, node *proc.Node, n int) {
	t.Helper()
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, `{"url":"https://example.org/%d","alias":"k%03[1]d","tags":["seed",%q]}`+"\n", i, []string{"even", "odd"}[i%2])
	}
	command(t, node, "", "links", "import", tempFile(t, lines.String()))
}

func tempFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "links")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
