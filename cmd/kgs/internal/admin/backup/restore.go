package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/status"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newRestore(f *commandFlags) *cobra.Command {
	var floors FloorsFlag
	var idempotencyKey string
	var detach bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore the running cluster from a backup file",
		Long: `Restore the running cluster from a backup file, from s3://BUCKET/NAME, or with - from
standard input. Anything but a file is first copied to TMPDIR.

  - The backup replaces all links. To keep those created since, first save a new backup,
    and afterwards run 'kgs links restore NEW-FILE --all'. That command alone is enough
    if only some links were deleted or changed.
  - Keys are not restored. All keys issued so far stay used, and are never issued again.
    Taken keys can still get their first link, unless the backup is from another cluster
    or has writes that this cluster has lost.
  - Redeemable codes stay valid, and keep their redemptions.
  - Keys that the cluster or the backup has excluded stay excluded.
  - Members and settings of the cluster do not change. Tokens stay valid, except those that
    were revoked before the backup. That can include the token of this command.

On a terminal, the command says what it will discard, and which key spaces it will end,
suspend or make grow. Then it asks. With --format json, or if its input or output is
redirected, it cannot ask, and needs --yes unless the cluster has no link.

The cluster keeps serving while it prepares the restore, and discards those changes too.
Ctrl-C and --timeout cancel the restore. With --detach, it continues without the command,
and 'kgs snapshot status' shows its outcome.

A backup of another cluster can be restored into a new one, and into one that has restored
a backup of that cluster before. That is a disaster, because the backup does not show which
keys the other cluster issued afterwards. So is the restore of a backup with log entries that
this cluster has lost, and any restore with --floor. A disaster burns a margin of keys, and
suspends the key spaces of under ten billion keys until you supply the keys in use. The
command prints the steps, and 'kgs snapshot inspect FILE' shows the cost beforehand.

If a key space has used over a billion keys since the backup, add their number to the position
that inspect prints as "count from", and give the sum as --floor NAME=POSITION.`,
		Example: `  kgs snapshot restore kgs.backup
  kgs snapshot restore other.backup --floor default=3500000000`,
		Args:              cli.Args("FILE"),
		ValidArgsFunction: cli.CompleteFile,
	}

	floors.Register(cmd)
	question := cli.NewQuestion(cmd)
	cmd.Flags().BoolVar(&detach, "detach", false, "print the id of the restore after the upload, and do not wait")
	cmd.Flags().StringVar(&idempotencyKey, "idempotency-key", "", "`KEY` printed by an earlier attempt whose outcome is unknown, so that the restore takes effect once")
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		download, stop := context.WithTimeout(ctx, f.Timeout)
		defer stop()

		from, err := f.s3.openSource(download, s, args[0])
		if err != nil {
			return cli.Local(err)
		}
		defer from.Close()

		if err := from.spool(s.Stderr); err != nil {
			return cli.Local(err)
		}

		info, err := from.describe(verify)
		if err != nil {
			return cli.Local(err)
		}

		lookup, stopLookup := context.WithTimeout(ctx, f.Timeout)
		defer stopLookup()

		if err := s.AwaitNode(lookup); err != nil {
			return err
		}
		if err := status.RequireOneCluster(lookup, &f.Flags); err != nil {
			return err
		}

		now, unread := currentHeader(lookup, s)
		if !question.IsConfirmed() && !question.IsDueOnTerminal() {
			if err := refuseUnasked(now, unread); err != nil {
				return err
			}
		}

		warnings := restoreWarnings(now, unread, info.header, floors.Floors)
		if listsAsRevoked(info.header, f.Token) {
			warnings = append(warnings, "the backup lists this command's token as revoked, so the restore revokes it; "+adviceAdminToken)
		}
		if question.IsDueOnTerminal() {
			if err := confirmRestore(ctx, s, &f.Flags, question, info, warnings); err != nil {
				return err
			}
			warnings = nil
		}

		ctx, cancel := context.WithTimeout(ctx, f.Timeout)
		defer cancel()

		idempotencyKey = cmp.Or(idempotencyKey, rand.Text())
		err = restore(ctx, s, from.file, from.size, floors.Floors, idempotencyKey, detach, warnings)

		// An idempotency key belongs to the token's owner, so with another token it could restore a second time.
		if errors.Is(err, client.ErrOutcomeUnknown) && !client.HasCode(err, client.CodeUnauthorized) {
			return fmt.Errorf("%w; it is safe to run it again with --idempotency-key %s: the restore takes effect only once", err, idempotencyKey)
		}
		return err
	})

	return cmd
}

const (
	adviceLostLinks  = "if a newer backup or an export has the lost links, 'kgs links restore FILE --all' puts them back"
	adviceAdminToken = "if you have no other admin token, get one with 'kgs token recover --data-dir DIR'"
)

// listsAsRevoked reports whether the restore of a backup revokes a token.
func listsAsRevoked(backup *pb.BackupHeader, token string) bool {
	_, hash, ok := fsm.ParseToken(token)
	return ok && slices.ContainsFunc(backup.RevokedTokens, func(t *pb.RevokedToken) bool { return bytes.Equal(t.Hash, hash[:]) })
}

// restore sends the backup, and prints the result of the restore, or its job if detach is set.
// It prints the warnings once the cluster has accepted the backup.
func restore(ctx context.Context, s *remote.Session, file *os.File, size int64, floors cluster.Floors, idempotencyKey string, detach bool, warnings []string) error {
	sent := progressFile{file, display.NewProgress(s.Stderr, size)}
	shown := &restoreProgress{w: s.Stderr, bar: sent.bar}
	opts := []client.Option{client.WithIdempotencyKey(idempotencyKey), client.WithRestoreProgress(shown.show)}
	for _, f := range floors.Named {
		opts = append(opts, client.WithFloor(f.Keyspace, f.Position))
	}

	if floors.Auto {
		opts = append(opts, client.WithAutoFloor())
	}

	if detach {
		job, err := s.StartRestore(ctx, sent, size, floors.Others, opts...)
		shown.bar.Clear()
		if err != nil {
			return err
		}
		printWarnings(s.Stderr, warnings)
		return printRestoreJob(ctx, s, job)
	}

	done, err := s.Restore(ctx, sent, size, floors.Others, opts...)
	shown.bar.Clear()
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown) && shown.last.ID != "" && client.HasCode(err, client.CodeUnauthorized):
		printWarnings(s.Stderr, warnings) // the restore has probably succeeded
		return fmt.Errorf("%w; the restore itself may have revoked this token, so do not repeat it: "+
			"with another admin token, 'kgs snapshot status %s --wait' shows the outcome and the next steps", err, shown.last.ID)
	case errors.Is(err, client.ErrOutcomeUnknown) && shown.last.ID != "" && !shown.last.Ended():
		return fmt.Errorf("%w; 'kgs snapshot status %s --wait' shows the outcome", err, shown.last.ID)
	case err != nil:
		return err
	}

	if done.Disaster { // a step says it
		warnings = slices.DeleteFunc(warnings, func(w string) bool { return w == warningExclusions })
	}
	if !done.Meta.Replayed { // otherwise they are about a second restore, which has not happened
		printWarnings(s.Stderr, warnings)
	}

	printWarnings(s.Stderr, done.Warnings)
	if done.LinksLost > 0 {
		fmt.Fprintln(s.Stderr, adviceLostLinks)
	}

	UseCounters(ctx, s, done.Keyspaces)
	err = s.Out.Print(done, func(t *display.Table) { restoredRows(t, done) })
	printSteps(ctx, s, done)
	return err
}

// printSteps says what a restore has left to do.
func printSteps(ctx context.Context, s *remote.Session, done client.Restored) {
	if done.Disaster {
		status.PrintSteps(ctx, s)
		return
	}

	spaces, _ := s.AllKeyspaces(ctx) // the restore has succeeded, even if this fails
	s.WarnLostRedemptions(spaces)
}

// progressFile shows the progress while a file is sent.
type progressFile struct {
	*os.File
	bar display.Progress
}

func (f progressFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.bar.Set(off+int64(n), "sending")
	return n, err
}

func restoredRows(t *display.Table, done client.Restored) {
	t.Row("restored", fmt.Sprintf("at log index %d", done.Index))
	t.Row("backup", fmt.Sprintf("cluster %s, log index %d, %s", done.Backup.ClusterID, done.Backup.Index, display.Time(done.Backup.Time)))
	t.Row("links", done.Links)
	t.Row("links lost", done.LinksLost)
	t.RowIf(done.LinksUndeleted > 0, "deleted links back", done.LinksUndeleted)
	for i, k := range done.Keyspaces {
		if !IsLastTier(done.Keyspaces, i) {
			continue
		}

		of := k.Name
		if k.Length != 0 {
			of = fmt.Sprintf("%s, length %d", k.Name, k.Length)
		}
		t.Row("key space", fmt.Sprintf("%s: %s burned, new ones from position %d on, %d left", of, display.Plural(k.Burned, "key"), k.HighWaterMark, k.Left))
	}
}
