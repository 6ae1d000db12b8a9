package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// listedBackup is a row of 'kgs snapshot list'.
type listedBackup struct {
	File    string    `json:"file"`
	Bytes   int64     `json:"bytes"`
	Written time.Time `json:"written"`
}

func newSnapshotList(f *snapshotFlags) *cobra.Command {
	return &cobra.Command{
		Use:               "list DIR",
		Short:             "List the *.backup files in a directory or bucket, oldest first; needs no cluster",
		Long:              `List the *.backup files in DIR, oldest first. DIR can also be s3://BUCKET/PATH.`,
		Example:           `  kgs snapshot list .`,
		Args:              wantArgs("DIR"),
		ValidArgsFunction: completeFile,
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			store, err := f.s3.openStore(args[0])
			if err != nil {
				return local(err)
			}
			ctx, cancel := context.WithTimeout(ctx, f.timeout)
			defer cancel()
			files, err := store.List(ctx)
			if err != nil {
				return local(err)
			}
			list := []listedBackup{}
			for _, file := range files {
				if strings.HasSuffix(file.Name, backupSuffix) {
					list = append(list, listedBackup{strings.TrimRight(args[0], "/") + "/" + file.Name, file.Size, file.Modified.UTC()})
				}
			}
			slices.SortStableFunc(list, func(a, b listedBackup) int { return a.Written.Compare(b.Written) })
			return s.out.print(map[string]any{"backups": list}, func(t *table) {
				t.head("FILE", "BYTES", "WRITTEN")
				for _, b := range list {
					t.row(b.File, b.Bytes, when(b.Written))
				}
			})
		}),
	}
}
