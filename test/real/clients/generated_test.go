package clients

import (
	"io"
	"net/http"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A client that openapi-typescript generates with its default options compiles, and its calls succeed.
func TestGeneratedClient(t *testing.T) {
	t.Parallel()
	needNode(t)
	dir := copyOf(t, "testdata", "generated.ts")
	addNodeTools(t, dir)
	url := proc.Start(t, 1).Nodes[0].URL
	response, err := (&http.Client{Timeout: patience}).Get(url + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	document, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir, "openapi.json", string(document))
	run(t, dir, "node_modules/.bin/openapi-typescript", "openapi.json", "-o", "api.d.ts")
	run(t, dir, "node_modules/.bin/tsc", "--strict", "--target", "es2022", "--lib", "es2022", "--module", "nodenext", "--skipLibCheck", "generated.ts")
	run(t, dir, "node", "generated.js", url)
}
