package clients

import (
	"io"
	"net/http"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A client that openapi-typescript generates with its default options compiles, and its calls succeed.
func TestGeneratedClient(t *testing.T) {
	t.Parallel()
	needNode(t)
	dir := copyOf(t, "testdata", "generated.ts")
	addNodeTools(t, dir)
	url := proc.Start(t, 1).Nodes[0].URL
	saveDocument(t, url, dir)
	run(t, dir, "node_modules/.bin/openapi-typescript", "openapi.json", "-o", "api.d.ts")
	run(t, dir, "node_modules/.bin/tsc", "--strict", "--target", "es2022", "--lib", "es2022", "--module", "nodenext", "--skipLibCheck", "generated.ts")
	run(t, dir, "node", "generated.js", url)
}

// The same holds for oapi-codegen, which is stricter about names and gives integers a size.
func TestGeneratedGoClient(t *testing.T) {
	t.Parallel()
	dir := copyOf(t, "testdata/oapi", "go.mod", "go.sum", "main.go")
	url := proc.Start(t, 1).Nodes[0].URL
	saveDocument(t, url, dir)

	run(t, dir, "go", "tool", "oapi-codegen", "-generate", "types,client", "-package", "main", "-o", "api.go", "openapi.json")

	// The client has over 100,000 lines, which are worth neither optimizing nor debug information.
	run(t, dir, "go", "build", "-buildvcs=false", "-gcflags=-N -l -dwarf=false", "-ldflags=-s -w", "-o", "client", ".")
	check.Contains(t, run(t, dir, "./client", url),
		"length of a key: 6\n",
		"size: int64(56800235584)\n",
		"uses left: 0\n",
		"another order: code_redeemed\n",
	)
}

// saveDocument saves a node's openapi.json in dir.
func saveDocument(t *testing.T, url, dir string) {
	t.Helper()
	response, err := (&http.Client{Timeout: patience}).Get(url + "/openapi.json")
	check.NoError(t, err)
	defer response.Body.Close()

	document, err := io.ReadAll(response.Body)
	check.NoError(t, err)
	write(t, dir, "openapi.json", string(document))
}
