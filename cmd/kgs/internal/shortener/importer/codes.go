package importer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
)

// offerCodes asks a person whether to keep the short codes that the first rows of a file have. Afterwards is too late: a
// second import with the codes doubles the links and their visits. It leaves the file at its start.
func offerCodes(ctx context.Context, s *remote.Session, file io.ReadSeeker, o *options) error {
	if o.codesChosen || o.dryRun || !s.Interactive() {
		return nil
	}
	source, err := linkfile.Open(file, o.Options)
	if err != nil {
		return err
	}
	for n := 0; n < batchLines && err == nil && !source.DropsCodes(); n++ {
		_, err = source.Next() // the import reports the error
	}
	if source.DropsCodes() {
		fmt.Fprint(s.Stderr, "The file has short codes. The old short links only work if you keep them, as --keep-codes does.\nImport the links with these codes? [y/N] ")
		if o.KeepCodes = cli.ReadYes(ctx, s.Cmd.InOrStdin()); !o.KeepCodes {
			return errors.New("nothing was imported: to give the links new keys, add --keep-codes=false")
		}
	}
	_, err = file.Seek(0, io.SeekStart)
	return err
}

// undoAdvice says how to undo an import that has given links new keys. If others have aliases, it offers no command
// that deletes all, because a deleted alias stays used.
func (r *reporter) undoAdvice(salt string) string {
	const advice = "before you import the file again with its short codes, delete the links that got new keys, or they and their visits exist twice"
	if r.aliases > 0 {
		return advice + ": use 'kgs links delete KEY...', and spare those with an alias"
	}
	pipe := "| cut -f1"
	if r.json {
		pipe = "| jq -r .short_url"
	}
	if salt != "" {
		pipe = "--idempotency-key " + salt + " " + pipe
	}
	return fmt.Sprintf("%s; to undo the import, repeat this command within 24 hours, followed by '%s | xargs kgs links delete' and your flags for address and token", advice, pipe)
}
