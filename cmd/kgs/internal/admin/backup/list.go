package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

// listedBackup is a row of 'kgs snapshot list'.
type listedBackup struct {
	File    string    `json:"file"`
	Bytes   int64     `json:"bytes"`
	Written time.Time `json:"written"`
}

func newList(f *commandFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "list DIR",
		Short: "List the *.backup files in a directory or bucket, oldest first; needs no cluster",
		Long: `List the *.backup files in DIR, oldest first. DIR can also be s3://BUCKET/PATH.
The time is that of the backup, even if the file was copied later.`,
		Example:           `  kgs snapshot list .`,
		Args:              cli.Args("DIR"),
		ValidArgsFunction: cli.CompleteFile,
		RunE: f.runWithin(func(ctx context.Context, s *remote.Session, args []string) error {
			store, err := f.s3.openStore(args[0])
			if err != nil {
				return cli.Local(err)
			}

			files, err := store.List(ctx)
			if err != nil {
				return cli.Local(err)
			}

			list := []listedBackup{}
			for _, file := range files {
				if !strings.HasSuffix(file.Name, fileSuffix) {
					continue
				}

				location := strings.TrimRight(args[0], "/") + "/" + file.Name
				written, err := f.s3.writtenAt(ctx, s, location)
				if err != nil {
					fmt.Fprintf(s.Stderr, "warning: %s is listed with its modification time: %s\n", location, display.OneLine(err))
					written = file.Modified.UTC()
				}
				list = append(list, listedBackup{location, file.Size, written})
			}

			slices.SortStableFunc(list, func(a, b listedBackup) int { return a.Written.Compare(b.Written) })
			return s.Out.Print(map[string]any{"backups": list}, func(t *display.Table) {
				t.Head("FILE", "BYTES", "WRITTEN")
				for _, b := range list {
					t.Row(b.File, b.Bytes, display.Time(b.Written))
				}
			})
		}),
	}
}

// writtenAt returns the time of a backup. Its modification time would not do, because a copy has
// a new one.
func (f *s3Flags) writtenAt(ctx context.Context, s *remote.Session, location string) (time.Time, error) {
	// The name of a scheduled backup saves a request to the bucket.
	if match := scheduledName.FindStringSubmatch(location); match != nil {
		return time.Parse(nameTime, match[1])
	}

	from, err := f.openSource(ctx, s, location)
	if err != nil {
		return time.Time{}, err
	}
	defer from.Close()

	header, err := cluster.InspectBackup(from)
	if err != nil {
		return time.Time{}, err
	}
	return newFileInfo(header).Time, nil
}
