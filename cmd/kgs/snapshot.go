package main

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// snapshotTimeout is the default of --timeout for snapshot commands, because backups may be large.
const snapshotTimeout = time.Hour

// snapshotFlags are the flags of all snapshot commands.
type snapshotFlags struct {
	clientFlags
	s3 s3Flags
}

func newSnapshot() *cobra.Command {
	f := &snapshotFlags{}
	group := f.register(newGroup("snapshot", "Back up and restore the cluster",
		newSnapshotSave(f), newSnapshotRestore(f), newSnapshotStatus(f), newSnapshotCancel(f),
		newSnapshotList(f), newSnapshotInspect(f), newSnapshotVerify(f)))
	f.s3.register(group.PersistentFlags())
	f.timeout, f.transfers = snapshotTimeout, true
	group.PersistentFlags().Lookup("timeout").DefValue = snapshotTimeout.String()
	return group
}

func newSnapshotSave(f *snapshotFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "save FILE",
		Short: "Back up the running cluster to a file",
		Long: `Back up the running cluster to a file. The backup is written under a temporary name,
verified, and then renamed to FILE. If FILE is a device or a pipe, the backup is written
directly, and is complete only if the exit code is 0. FILE can also be s3://BUCKET/NAME.

The file contains all links and the secrets of the key spaces: protect it like a private key.`,
		Example:           `  kgs snapshot save links.backup`,
		Args:              wantArgs("FILE"),
		ValidArgsFunction: completeFile,
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			ctx, cancel := context.WithTimeout(ctx, f.timeout)
			defer cancel()
			return s.saveSnapshot(ctx, &f.s3, args[0])
		}),
	}
}

func newSnapshotInspect(f *snapshotFlags) *cobra.Command {
	var floors floorsFlag
	cmd := f.readSnapshot("inspect", "Show the contents of a backup file; needs no cluster", func(path string, file io.Reader, size int64) (snapshotInfo, error) {
		header, err := cluster.InspectBackup(file)
		if err != nil {
			return snapshotInfo{}, fmt.Errorf("%s: %w", path, err)
		}
		info := newSnapshotInfo(path, size, header)
		if floors.String() != "" {
			info.Costs = floorCosts(floors.Costs(header.Keyspaces))
		}
		return info, floors.Fit(header.Keyspaces)
	})
	cmd.Flags().Var(&floors, "floor", "show what a restore into another cluster burns with this `POSITION`, NAME=POSITION or auto; can be repeated")
	return cmd
}

func newSnapshotVerify(f *snapshotFlags) *cobra.Command {
	return f.readSnapshot("verify", "Check every byte of a backup file; needs no cluster", verifySnapshot)
}

// readSnapshot returns a command that reads a backup file and prints its description.
func (f *snapshotFlags) readSnapshot(name, short string, read func(path string, file io.Reader, size int64) (snapshotInfo, error)) *cobra.Command {
	return &cobra.Command{
		Use:               name + " FILE",
		Short:             short,
		Example:           "  kgs snapshot " + name + " links.backup",
		Args:              wantArgs("FILE"),
		ValidArgsFunction: completeFile,
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			ctx, cancel := context.WithTimeout(ctx, f.timeout)
			defer cancel()
			file, size, err := f.s3.read(ctx, args[0])
			if err != nil {
				return local(err)
			}
			defer file.Close()
			source := &sourceReader{Reader: file}
			info, err := read(args[0], source, size)
			if err != nil && source.err != nil {
				err = fmt.Errorf("cannot read %s: %w", args[0], source.err)
			}
			if err != nil {
				return local(err)
			}
			return s.printSnapshot(info)
		}),
	}
}

func newSnapshotRestore(f *snapshotFlags) *cobra.Command {
	var floors floorsFlag
	var once string
	var yes, detach bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore the running cluster from a backup file",
		Long: `Restore the running cluster from a backup file, or from s3://BUCKET/NAME.

  - The backup replaces all links. Links created since are gone.
  - Keys are not restored. All keys issued so far are burned and never issued again,
    including those that were taken but not used yet.
  - Members, tokens and settings of the cluster do not change.

On a terminal, the command says what it will discard and asks first. It does not ask with
--yes or --format json, or if its input or output is redirected.

The cluster keeps serving while it prepares the restore, and discards those changes too.
Ctrl-C and --timeout cancel the restore. With --detach, it continues without the command,
and 'kgs snapshot status' shows its outcome.

A backup of another cluster can only be restored into a new one. It needs --floor, because
the backup does not show how many keys the other cluster issued afterwards. So does a
backup that includes log entries which this cluster lost in a recovery. --floor auto is
safe unless more than a billion keys were issued, or more than a tenth of a smaller key
space. 'kgs snapshot inspect FILE --floor auto' shows what it costs.`,
		Example: `  kgs snapshot restore kgs.backup
  kgs snapshot restore other.backup --floor auto
  kgs snapshot restore other.backup --floor 120000000 --floor vouchers=400000`,
		Args:              wantArgs("FILE"),
		ValidArgsFunction: completeFile,
	}
	floors.add(cmd)
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&detach, "detach", false, "print the id of the restore after the upload, and do not wait")
	cmd.Flags().StringVar(&once, "idempotency-key", "", "`KEY` printed by an earlier attempt whose outcome is unknown, so that the restore takes effect once")
	cmd.RunE = f.run(func(ctx context.Context, s *session, args []string) error {
		download, stop := context.WithTimeout(ctx, f.timeout)
		defer stop()
		file, size, err := f.s3.fetch(download, args[0], cmd.ErrOrStderr())
		if err != nil {
			return local(err)
		}
		defer file.Close()
		info, err := verifySnapshot(args[0], file, size)
		if err != nil {
			return local(err)
		}
		if !yes && s.interactive() {
			if err := s.confirmRestore(ctx, &f.clientFlags, info); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, f.timeout)
		defer cancel()
		once = cmp.Or(once, crand.Text())
		err = s.restore(ctx, file, size, floors.Floors, once, detach)
		if errors.Is(err, client.ErrOutcomeUnknown) {
			return fmt.Errorf("%w; it is safe to run it again with --idempotency-key %s: the restore takes effect only once", err, once)
		}
		return err
	})
	return cmd
}

// restore sends the backup, and prints the result of the restore, or its job if detach is set.
func (s *session) restore(ctx context.Context, file *os.File, size int64, floors cluster.Floors, once string, detach bool) error {
	sent := sentFile{file, newProgress(s.cmd.ErrOrStderr(), size)}
	shown := &restoreProgress{w: s.cmd.ErrOrStderr(), bar: sent.bar}
	opts := []client.Option{client.WithIdempotencyKey(once), client.WithRestoreProgress(shown.show)}
	for _, f := range floors.Named {
		opts = append(opts, client.WithFloor(f.Keyspace, f.Position))
	}
	if floors.Auto {
		opts = append(opts, client.WithAutoFloor())
	}
	if detach {
		job, err := s.StartRestore(ctx, sent, size, floors.Others, opts...)
		if shown.bar.clear(); err != nil {
			return err
		}
		return s.printRestoreJob(job)
	}
	done, err := s.Restore(ctx, sent, size, floors.Others, opts...)
	shown.bar.clear()
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown) && shown.last.ID != "" && !shown.last.Ended():
		return fmt.Errorf("%w; 'kgs snapshot status %s --wait' shows the outcome", err, shown.last.ID)
	case err != nil:
		return err
	}
	s.warnRestored(done)
	return s.out.print(done, func(t *table) { restoredRows(t, done) })
}

// floorsFlag is the flag --floor of commands that burn keys.
type floorsFlag struct{ cluster.Floors }

func (*floorsFlag) Type() string { return "POSITION" }

func (f *floorsFlag) add(cmd *cobra.Command) {
	cmd.Flags().Var(f, "floor", "`POSITION` below which no keys are issued afterwards, for all key spaces, or for one as NAME=POSITION, or auto; can be repeated")
}

// floorCost is what a restore or a recovery costs a key space.
type floorCost struct {
	Keyspace string `json:"keyspace"`
	Burned   uint64 `json:"burned"`
	Left     uint64 `json:"left"`
}

func floorCosts(of []cluster.FloorCost) (costs []floorCost) {
	for _, c := range of {
		costs = append(costs, floorCost(c))
	}
	return costs
}

func costRows(t *table, costs []floorCost) {
	for _, c := range costs {
		t.row("cost", fmt.Sprintf("%s: about %d keys burned, %d left", c.Keyspace, c.Burned, c.Left))
	}
}

// sentFile shows the progress while a file is sent.
type sentFile struct {
	*os.File
	bar progress
}

func (f sentFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.bar.at(off+int64(n), "sending")
	return n, err
}

func (s *session) warnRestored(done client.Restored) {
	for _, warning := range done.Warnings {
		fmt.Fprintf(s.cmd.ErrOrStderr(), "warning: %s\n", warning)
	}
}

func restoredRows(t *table, done client.Restored) {
	t.row("restored", fmt.Sprintf("at log index %d", done.Index))
	t.row("backup", fmt.Sprintf("cluster %s, log index %d, %s", done.Backup.ClusterID, done.Backup.Index, when(done.Backup.Time)))
	t.row("links", done.Links)
	t.row("links lost", done.LinksLost)
	for _, k := range done.Keyspaces {
		of := k.Name
		if k.Length != 0 {
			of = fmt.Sprintf("%s, length %d", k.Name, k.Length)
		}
		t.row("key space", fmt.Sprintf("%s: %d keys burned, new ones from position %d on, %d left", of, k.Burned, k.HighWaterMark, k.Left))
	}
}
