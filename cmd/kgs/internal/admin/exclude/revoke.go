package exclude

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/tempfile"
)

// excludeIfConfirmed excludes the keys in a file, so that kgs never issues them. If that would revoke issued voucher
// codes, it asks the user first.
//
// The file is read twice: in a dry run that counts those codes, and then for the exclusion. Both passes use a temporary
// copy, because a pipe can be read only once, and a file could change while the user thinks.
func excludeIfConfirmed(ctx context.Context, s *remote.Session, space client.Keyspace, file io.Reader, o options) error {
	kept, err := tempfile.New("kgs-exclude-")
	if err != nil {
		return cli.Local(fmt.Errorf("nothing was excluded: %w; set TMPDIR to a directory with room for the file, or add --yes", err))
	}
	defer kept.Close()

	size, err := io.Copy(kept, file)
	if err != nil {
		return cli.Local(fmt.Errorf("nothing was excluded: %w", err))
	}

	dryRun := o
	dryRun.request.DryRun = true
	count, err := openRun(ctx, s, space, io.NewSectionReader(kept, 0, size), size, dryRun)
	if err != nil {
		return err
	}
	count.printNotes()

	count.report.out = bufio.NewWriter(io.Discard) // the second run lists the codes
	if err := count.excludeAll(ctx); err != nil {
		return fmt.Errorf("nothing was excluded: %w", err)
	}

	if revoked := count.report.Revoked; revoked > 0 {
		fmt.Fprintf(s.Stderr, "The file has %s that kgs has issued in the key space %s, out of %s.\n",
			display.Plural(revoked, "code"), space.Name, display.Plural(count.report.lines(), "line"))
		fmt.Fprintln(s.Stderr, "No restore brings a revoked code back. Without --revoke-issued, issued codes stay valid.")
		if err := o.question.Ask("Revoke "+display.Plural(revoked, "code")+" for good?", "nothing was excluded or revoked"); err != nil {
			return err
		}
	}

	r, err := openRun(ctx, s, space, io.NewSectionReader(kept, 0, size), size, o)
	if err != nil {
		return err
	}
	return r.finish(r.excludeAll(ctx))
}
