package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/internal/tempfile"
)

// stdio stands for standard input or output in place of a file.
const stdio = "-"

// remoteLike matches URLs, HOST:/PATH as for scp or NFS, and the usual ways to mistype a
// bucket. A drive of Windows has only one letter.
var remoteLike = regexp.MustCompile(`(?i)^\s*([a-z0-9][a-z0-9+.@_-]+:[/\\]|s3[an]?(:|;?//))`)

// checkLocation refuses what looks like a bucket but is none. As a local path, it would keep
// the backups on the very machine that they are meant to outlive.
func checkLocation(location string) error {
	if !isS3(location) && remoteLike.MatchString(location) {
		return fmt.Errorf("%q: want s3://BUCKET/PATH, or a local path; start it with ./ if it is one", settings.WithoutPassword(location))
	}
	return nil
}

// source is a backup that is being read.
type source struct {
	io.ReadCloser
	ctx  context.Context // ends the reading
	name string          // for messages
	file *os.File        // the same backup, if it is a regular file
	size int64           // -1 if it is unknown
	read int64
	err  error // of the reader, so that a broken download is not reported as a damaged backup
}

// openSource opens a backup in a bucket, in a file or pipe, or on standard input.
func (f *s3Flags) openSource(ctx context.Context, s *remote.Session, location string) (_ *source, err error) {
	if err := checkLocation(location); err != nil {
		return nil, err
	}

	from := &source{ctx: ctx, name: location}
	if isS3(location) {
		dir, name, err := f.openFile(location)
		if err != nil {
			return nil, err
		}
		from.ReadCloser, from.size, err = dir.Get(ctx, name)
		return from, err
	}

	if location == stdio {
		from.name = "standard input"
		if stdin, ok := s.Cmd.InOrStdin().(*os.File); ok && display.IsTerminal(stdin) {
			return nil, errors.New("standard input is a terminal: redirect a backup to it, or name a file")
		}
	}

	from.ReadCloser, from.size, err = cli.Open(s.Cmd, location)
	if err != nil {
		return nil, err
	}

	from.file, _ = from.ReadCloser.(*os.File)
	if from.file == nil {
		pipe := from.ReadCloser
		context.AfterFunc(ctx, func() { pipe.Close() }) // its writer may never end
	}
	return from, nil
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	s.read += int64(n)
	if err != nil && err != io.EOF {
		s.err = fmt.Errorf("cannot read %s: %w", s.name, cmp.Or(s.ctx.Err(), err))
	}
	return n, err
}

// describe returns what read finds in the backup. Only the end of a pipe tells its size, so it
// reads all of one.
func (s *source) describe(read func(io.Reader) (fileInfo, error)) (fileInfo, error) {
	info, err := read(s)
	if err == nil && s.size < 0 {
		_, err = io.Copy(io.Discard, s)
		s.size = s.read
	}
	if err != nil {
		return fileInfo{}, cmp.Or(s.err, fmt.Errorf("%s: %w", s.name, err))
	}
	info.Bytes = s.size
	return info, nil
}

// spool sets s.file for callers that read the backup several times. Unless the backup is a
// regular file, it copies it to a temporary one, which disappears when s is closed.
func (s *source) spool(stderr io.Writer) error {
	if s.file != nil {
		return nil
	}

	const advice = "set TMPDIR to a directory with room for the backup"
	temp, err := tempfile.New("kgs-restore-")
	if err != nil {
		return fmt.Errorf("%w; %s", err, advice)
	}

	bar := display.NewProgress(stderr, s.size)
	defer bar.Clear()

	size, err := io.Copy(&progressWriter{Writer: io.NewOffsetWriter(temp, 0), bar: bar}, s) // the file position stays at 0
	if err != nil {
		return errors.Join(cmp.Or(s.err, fmt.Errorf("%w; %s", err, advice)), temp.Close())
	}

	s.Close()
	s.ReadCloser = temp
	s.file = temp.File
	s.size = size
	return nil
}
