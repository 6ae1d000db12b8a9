package linkfile

import (
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

const notePaddingHost = "a comma or a semicolon directly after the host is removed"

// paddedHost matches a URL without a path that ends with separators, which no host or port has.
var paddedHost = lazy.Regexp(`^((?i:https?)://[^/?#,;\s]+)[,;][,;\s]*$`)

// cutHostPadding removes the commas and semicolons after a URL that ends with its host.
func cutHostPadding(target string) (bare string, found bool) {
	if !strings.HasSuffix(target, ",") && !strings.HasSuffix(target, ";") {
		return target, false
	}
	bare = paddedHost().ReplaceAllString(target, "$1")
	return bare, bare != target
}

// withoutHostPadding is cutHostPadding for a cell with a target. JSON has no padding, and an export of
// kgs must come back as it was.
func (d *draft) withoutHostPadding(cell string) string {
	bare, found := cutHostPadding(cell)
	if !found || d.c.typed || d.c.export || d.m.Format == "urls" {
		return cell
	}

	d.addNote(notePaddingHost)
	return bare
}
