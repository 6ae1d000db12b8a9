package remote_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

// echo returns a command that prints the keys which its action gets.
func echo(name string) func() *cobra.Command {
	return func() *cobra.Command {
		f := &remote.Flags{}
		cmd := f.Register(&cobra.Command{Use: name + " KEY...", RunE: f.Run(func(_ context.Context, s *remote.Session, keys []string) error {
			_, err := fmt.Fprint(s.Out.W, strings.Join(keys, " "))
			return err
		})})
		if name != "inspect" { // only links have domains
			cmd.Flags().StringVar(&f.Domain, "domain", "", "")
		}
		return cmd
	}
}

func TestShortURLsAsKeys(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/domains": clitest.Answer(200, `{"domains":[{"name":"default"},{"name":"go.example"}]}`),
		"GET /v1/cluster": clitest.Answer(200, `{"nodes":[{"http":"http://n2.example:8080"}]}`),
	})
	links := clitest.With(echo("get"), echo("delete"), echo("inspect"))
	for _, tt := range []struct{ line, keys, stderr string }{
		{"get a go.example/b", "a go.example/b", ""},
		{"get a https://go.example/b?c " + url + "/d", "a go.example/b d", ""},
		{"get https://go.example/b --domain go.example", "b", ""},
		{"inspect go.example/b", "b", ""},
		{"delete http://n2.example:8080/b", "b", ""},
		{"get https://proxy.example/b", "b", "so this is b of the default domain"},
		{"delete a https://proxy.example/b", "", "give only the key b"},
		{"delete https://go.example/b --domain default", "", "leave out --domain default"},
	} {
		got := links.Run(t, "", append(strings.Fields(tt.line), "--addr", url)...)
		if got.Stdout != tt.keys ||
			(got.Code == cli.ExitLocal) != (tt.keys == "") ||
			!strings.Contains(got.Stderr, tt.stderr) ||
			tt.stderr == "" && got.Stderr != "" {
			t.Errorf("%s: got %+v, want Stdout = %q and %q in Stderr",
				tt.line, got, tt.keys, tt.stderr)
		}
	}
}
