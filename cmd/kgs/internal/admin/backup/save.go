package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

func newSave(f *commandFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Back up the running cluster to a file",
		Long: `Back up the running cluster to a file. The backup is written under a temporary name,
verified, and then renamed to FILE. FILE can also be s3://BUCKET/NAME. If it exists, the
command asks on a terminal before it overwrites it. Elsewhere it needs --yes to overwrite
a backup of another cluster that has more links or issued keys than this one.

With -, the backup goes to standard output, and its description to standard error. There,
and in a device or a pipe, it is complete only if the exit code is 0.

The file contains all links and the secrets of the key spaces: protect it like a private key.`,
		Example:           `  kgs snapshot save links.backup`,
		Args:              cli.Args("FILE"),
		ValidArgsFunction: cli.CompleteFile,
	}

	question := cli.NewQuestion(cmd)
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		if question.IsDue() {
			if err := f.confirmOverwrite(ctx, s, question, args[0]); err != nil {
				return err
			}
		}
		if !question.IsConfirmed() {
			if err := f.protectOtherCluster(ctx, s, args[0]); err != nil {
				return err
			}
		}

		ctx, cancel := context.WithTimeout(ctx, f.Timeout) // the answer may have taken any time
		defer cancel()
		return f.save(ctx, s, args[0])
	})
	return cmd
}

// save writes a backup of the cluster to path.
func (f *commandFlags) save(ctx context.Context, s *remote.Session, path string) error {
	if err := checkLocation(path); err != nil {
		return cli.Local(err)
	}

	if f.s3 != (s3Flags{}) && !isS3(path) && path != stdio {
		fmt.Fprintf(s.Stderr, "warning: %s is a file on this machine, so --s3-endpoint and --s3-region have no effect: for a bucket, write s3://BUCKET/NAME\n", path)
	}

	stream, err := openStream(ctx, s, path)
	if err != nil {
		return cli.Local(err)
	}

	bar := display.NewProgress(s.Stderr, -1)
	write := func(w io.Writer) error {
		defer bar.Clear()
		if err := s.AwaitNode(ctx); err != nil {
			return err
		}
		return s.Backup(ctx, &progressWriter{Writer: w, bar: bar})
	}
	var info fileInfo
	switch {
	case isS3(path):
		dir, name, invalid := f.s3.openFile(path)
		if invalid != nil {
			return cli.Local(invalid)
		}
		info, err = writeToBucket(ctx, dir, name, write)
	case stream != nil:
		defer stream.Close()
		info, err = writeToStream(path, stream, write)
	default:
		info, err = writeToFile(path, write)
	}

	if err != nil {
		return err
	}
	return printInfo(s, info)
}

// progressWriter shows the progress of a backup.
type progressWriter struct {
	io.Writer
	bar  display.Progress
	size int64
}

func (w *progressWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.size += int64(n)
	w.bar.Set(w.size, fmt.Sprintf("%d MB", w.size/1e6))
	return n, err
}

// openStream opens path if it is a device, a pipe or this command's stdout, which a rename
// would replace. It returns nil if path is a regular file or does not exist.
func openStream(ctx context.Context, s *remote.Session, path string) (io.WriteCloser, error) {
	there, err := os.Stat(path)
	switch {
	case path == stdio, err == nil && writesTo(s.Cmd.OutOrStdout(), there): // such as /dev/stdout
		return takeStdout(s)
	case isS3(path), errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case there.IsDir():
		return nil, fmt.Errorf("%s is a directory", path)
	case there.Mode().IsRegular():
		return nil, nil
	}

	file, err := awaitReader(ctx, path)
	if err != nil {
		return nil, err
	}
	if display.IsTerminal(file) {
		return nil, errors.Join(errTerminal, file.Close())
	}
	return file, nil
}

// awaitReader opens path for writing, unless ctx ends first: a named pipe blocks until it has a
// reader.
func awaitReader(ctx context.Context, path string) (*os.File, error) {
	type result struct {
		file *os.File
		err  error
	}
	opened := make(chan result)
	go func() {
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		select {
		case opened <- result{file, err}:
		case <-ctx.Done():
			if err == nil {
				file.Close()
			}
		}
	}()

	select {
	case r := <-opened:
		return r.file, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("no program has opened %s for reading: %w", path, context.Cause(ctx))
	}
}

var errTerminal = errors.New("a backup is binary and contains secrets, so it is not written to a terminal: redirect the output, or name a file")

// takeStdout reserves standard output for the backup. The report goes to standard error instead.
func takeStdout(s *remote.Session) (io.WriteCloser, error) {
	out := stdout{Writer: s.Cmd.OutOrStdout()}
	if display.IsTerminal(out.Writer) {
		return nil, errTerminal
	}

	if file, ok := out.Writer.(*os.File); ok {
		info, err := file.Stat()
		switch {
		case err != nil:
			return nil, err
		case writesTo(s.Stderr, info):
			return nil, errors.New("standard error leads to the same place as standard output, so the report would damage the backup: leave out 2>&1")
		case info.Mode().IsRegular() && info.Size() > 0:
			return nil, errors.New("standard output is a file that is not empty, and a backup is only valid alone in its file: redirect with >, not >>")
		case info.Mode().IsRegular():
			out.file = file

			// A scheduled backup must not fail because of this.
			if err := cli.KeepOutputPrivate(s.Cmd); err != nil {
				fmt.Fprintf(s.Stderr, "warning: %v\n", err)
			}
		}
	}

	s.Out.W = s.Stderr
	return out, nil
}

// writesTo reports whether w is this file or pipe. Several streams may share a device, such as
// /dev/null.
func writesTo(w io.Writer, info fs.FileInfo) bool {
	file, ok := w.(*os.File)
	if !ok || info.Mode()&fs.ModeCharDevice != 0 {
		return false
	}
	own, err := file.Stat()
	return err == nil && os.SameFile(own, info)
}

// stdout is standard output, which stays open.
type stdout struct {
	io.Writer
	file *os.File // if it is a regular file
}

// Close makes a file durable. Some file systems report a lack of space only then.
func (o stdout) Close() error {
	if o.file == nil {
		return nil
	}
	return o.file.Sync()
}
