package linkfile

import (
	"testing"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

// A URL comes back unchanged, whichever columns are left of the export, and even if it was exported without marks.
func TestURLsWithSemicolons(t *testing.T) {
	for _, url := range []string{"https://a.test/1;-2", "https://a.test/?q=';'+1", "https://a.test/;=1;;@x;''-1"} {
		for _, cell := range []string{url, textfile.InertURL(url)} {
			for file, want := range map[string]string{
				"key,url\nabc," + cell + "\n": url + " abc|||0\n",
				"url,title\n" + cell + ",A\n": url + " |A||0\n",
			} {
				if got := readAll(t, file, Options{}); got != want {
					t.Errorf("%q: got %q, want %q", file, got, want)
				}
			}
		}
	}
}
