package backup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/bucket"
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
A scheduled backup has its time in its name. For any other, this shows when the file was
written or copied; 'kgs snapshot inspect' shows the time of the backup itself.`,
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
				if strings.HasSuffix(file.Name, fileSuffix) {
					list = append(list, listedBackup{strings.TrimRight(args[0], "/") + "/" + file.Name, file.Size, writtenAt(file)})
				}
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

// writtenAt prefers the time in the name of a scheduled backup, because a copy has a new
// modification time.
func writtenAt(file bucket.File) time.Time {
	name := strings.TrimSuffix(file.Name, fileSuffix)
	stamp := name[strings.LastIndex(name, "-")+1:]
	if made, err := time.Parse(nameTime, stamp); err == nil {
		return made
	}
	return file.Modified.UTC()
}
