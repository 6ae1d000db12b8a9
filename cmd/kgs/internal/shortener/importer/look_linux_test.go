package importer

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestImportAsksOnATerminal(t *testing.T) {
	const (
		coded   = `{"slug":"sale","url":"http://a/"}`
		sheet   = "Address,url\n1 Main Street,http://a/\n"
		product = "keyword,url\nsale,http://a/\n"
	)
	for _, c := range []struct {
		file, flags, typed, want string
		links                    int
	}{
		{coded, "", "y\n", "sale\thttp://a/", 1},
		{coded, "", "\n", "add --keep-codes=false", 0},
		{coded, "--keep-codes=false", "y\n", "k00001\t", 1},
		{product, "", "y\n", "with these codes?", 1},
		{sheet, "", "y\n", "k00001\t", 1},
		{sheet, "", "\n", `line 2: {"url":"http://a/"}`, 0},
		{"url,Usage Cap\nhttp://a/,5\nhttp://b/,\n", "", "n\n", `line 2 would be refused: "Usage Cap"`, 0},

		// These ask nothing, so the answer has no effect.
		{sheet, "--yes", "n\n", "COLUMN", 1},
		{product, "--keep-codes", "n\n", "sale\thttp://a/", 1},
		{"http://a/\n", "", "n\n", "k00001\t", 1},
		{`{"url":"http://a/","title":"A"}`, "", "n\n", "k00001\t", 1},
	} {
		api, s := newLinkAPI(t, healthy), clitest.NewTerminal(t, 100)
		s.Type(c.typed)
		args := []string{"links", "import", clitest.WriteFile(t, c.file), "--addr", api.url}
		code := kgs.RunIO(t.Context(), append(args, strings.Fields(c.flags)...), s.TTY, s.TTY, s.TTY)
		if isDeclined := c.links == 0; isDeclined {
			check.Equal(t, code, cli.ExitLocal)
		} else {
			check.Equal(t, code, cli.ExitOK)
		}
		if text := s.Close(); !strings.Contains(text, c.want) || api.made() != c.links {
			t.Errorf("%+v: got %d links, %q; want %d and %q in text",
				c, api.made(), text, c.links, c.want)
		}
	}
}
