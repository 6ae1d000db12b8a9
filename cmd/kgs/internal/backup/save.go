package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/remote"
)

func newSave(f *commandFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "save FILE",
		Short: "Back up the running cluster to a file",
		Long: `Back up the running cluster to a file. The backup is written under a temporary name,
verified, and then renamed to FILE. If FILE is a device or a pipe, the backup is written
directly, and is complete only if the exit code is 0. FILE can also be s3://BUCKET/NAME.

The file contains all links and the secrets of the key spaces: protect it like a private key.`,
		Example:           `  kgs snapshot save links.backup`,
		Args:              cli.Args("FILE"),
		ValidArgsFunction: cli.CompleteFile,
		RunE:              f.runWithin(f.save),
	}
}

// save writes a backup of the cluster to the path in args.
func (f *commandFlags) save(ctx context.Context, s *remote.Session, args []string) error {
	path := args[0]
	stream, err := openStream(s, path)
	if err != nil {
		return cli.Local(err)
	}
	bar := display.NewProgress(s.Stderr, -1)
	write := func(w io.Writer) error {
		defer bar.Clear()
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

// openStream opens path if it is a device, a pipe or this command's stdout, which a rename would replace. It
// returns nil if path is a regular file or does not exist.
func openStream(s *remote.Session, path string) (*os.File, error) {
	there, err := os.Stat(path)
	switch {
	case isS3(path), errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case there.IsDir():
		return nil, fmt.Errorf("%s is a directory", path)
	}
	if stdout, ok := s.Out.W.(*os.File); ok && there.Mode()&fs.ModeCharDevice == 0 {
		if own, err := stdout.Stat(); err == nil && os.SameFile(own, there) { // such as /dev/stdout
			s.Out.W = s.Stderr
			return stdout, nil
		}
	}
	if there.Mode().IsRegular() {
		return nil, nil
	}
	return os.OpenFile(path, os.O_WRONLY, 0)
}
