package importer

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
)

func TestImportAsksAboutShortCodes(t *testing.T) {
	const coded = `{"slug":"sale","url":"http://a/"}`
	for _, c := range []struct {
		file, flags, typed, want string
		links                    int
	}{
		{coded, "", "y\n", "sale\thttp://a/", 1},
		{coded, "", "\n", "nothing was imported", 0},
		{coded, "--keep-codes=false", "\n", "k00001\t", 1},
		{"Address,url\n1 Main Street,http://a/\n", "", "\n", "k00001\t", 1},
	} {
		api, s := newLinkAPI(t, healthy), clitest.NewTerminal(t, 100)
		s.Type(c.typed)
		args := []string{"links", "import", clitest.WriteFile(t, c.file), "--addr", api.url}
		kgs.RunIO(t.Context(), append(args, strings.Fields(c.flags)...), s.TTY, s.TTY, s.TTY)
		if text := s.Close(); !strings.Contains(text, c.want) || api.made() != c.links {
			t.Errorf("%+v: %d links, %q", c, api.made(), text)
		}
	}
}
