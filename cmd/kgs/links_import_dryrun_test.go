package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

var refusedLine = regexp.MustCompile(`(?m)^line \d+:`)

// Without any node, the dry run refuses the same rows as the import.
func TestDryRunPredictsRefusals(t *testing.T) {
	const url = `"url":"https://a.example/"`
	accepted := []string{
		url,
		url + `,"alias":"jobs","tags":["a"]`,
		url + `,"alias":"jobs","tags":["a","a"],"redirect":302`, // the same link
		url + `,"alias":"v1.2"`,
		url + `,"alias":"later","not_before":"2098-01-01T00:00:00Z","expires_at":"2099-01-01T00:00:00Z"`,
		url + `,"rules":[{"device":"ios","url":"https://b.example/"}]`,
	}
	refused := []string{
		url + `,"alias":"a/b"`,
		url + `,"alias":"two words"`,
		url + `,"alias":"köln"`,
		url + `,"alias":"end."`,
		url + `,"alias":"` + strings.Repeat("x", 65) + `"`,
		url + `,"alias":"v1"`,
		`"url":"https://b.example/","alias":"jobs"`,
		url + `,"alias":"jobs","tags":["b"]`,
		`"url":"ftp://a.example/"`,
		`"url":"https://"`,
		url + `,"redirect":200`,
		url + `,"tags":["` + strings.Repeat("t", 65) + `"]`,
		url + `,"max_visits":2000000000`,
		url + `,"expires_at":"2001-01-01T00:00:00Z"`,
		url + `,"not_before":"2099-01-01T00:00:00Z","expires_at":"2098-01-01T00:00:00Z"`,
		url + `,"rules":[{"device":"toaster","url":"https://b.example/"}]`,
		url + `,"rules":[{"device":"ios","url":"mailto:a@b.example"}]`,
		url + `,"password":"` + strings.Repeat("p", 129) + `"`,
	}
	file := "{" + strings.Join(append(accepted, refused...), "}\n{") + "}\n"

	node := kgs.Serve(t, clitest.ServeArgs(t, t.TempDir()))
	node.AwaitNewestCommands()
	dry := kgs.Run(t, file, "links", "import", "-", "--dry-run", "--addr", ports.Reserve(t))
	imported := kgs.Run(t, file, "links", "import", "-", "--addr", node.URL).Want(t, cli.ExitServer)

	want := refusedLine.FindAllString(imported.Stderr, -1)
	if len(want) != len(refused) {
		t.Fatalf("the import has refused %d rows, want %d:\n%s", len(want), len(refused), imported.Stderr)
	}
	check.DeepEqual(t, refusedLine.FindAllString(dry.Stderr, -1), want)
	check.Equal(t, dry.Code, cli.ExitServer)
	check.Contains(t, dry.Stderr, "alias_taken: line 2 has another link with the alias jobs")
}
