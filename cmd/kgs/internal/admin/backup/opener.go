package backup

import (
	"context"
	"errors"
	"io"

	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

// Opener lets a command outside this package read a file from the same places as 'kgs snapshot': a path, a
// bucket, or standard input.
type Opener struct{ s3 s3Flags }

// Register adds the flags for buckets.
func (o *Opener) Register(flags *pflag.FlagSet) { o.s3.register(flags) }

// Open returns the file at a location, or a temporary copy of it. The caller must call done when
// it has read the file.
func (o *Opener) Open(ctx context.Context, s *remote.Session, location string) (file *io.SectionReader, done func() error, err error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()

	from, err := o.s3.openSource(ctx, s, location)
	if err != nil {
		return nil, nil, err
	}
	if err := from.spool(s.Stderr); err != nil {
		return nil, nil, errors.Join(err, from.Close())
	}
	return io.NewSectionReader(from.file, 0, from.size), from.Close, nil
}
