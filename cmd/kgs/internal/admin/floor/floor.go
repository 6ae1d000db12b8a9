// Package floor asks an admin to confirm a key space's floor. A floor is a position below which kgs burns all
// free keys, so that they are never issued. The question shows how many keys the floor would burn.
package floor

import (
	"bytes"
	"context"
	"fmt"
	"math"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// rowsPerPage is the largest page of a key table.
const rowsPerPage = 1000

// Confirm says how many keys a floor burns in an existing key space, and asks. grow is nil
// unless the same command changes that setting.
func Confirm(ctx context.Context, s *remote.Session, question *cli.Question, k client.Keyspace, floor uint64, grow *bool) error {
	start, err := s.BackupHeader(ctx)
	if err != nil {
		return err
	}
	now, err := fsm.InspectBackup(bytes.NewReader(start))
	if err != nil {
		return cli.Local(fmt.Errorf("cannot tell what the floor burns: %w; --yes skips that", err))
	}

	reach, err := fsm.FloorReach(now, k.Name, floor, grow)
	if err != nil {
		return err
	}
	share, err := shareBelow(ctx, s, now, k, reach)
	if err != nil {
		return err
	}

	burned := min(uint64(math.Round(share*float64(k.Left))), k.Left)
	if share == 0 && k.Returned == 0 && reach <= k.Size {
		return nil
	}

	fmt.Fprintf(s.Stderr, "The floor %d burns about %d of the %d keys that %s has left (%.1f%%). About %d remain.\n",
		floor, burned, k.Left, k.Name, 100*share, k.Left-burned)
	if k.Returned > 0 {
		fmt.Fprintf(s.Stderr, "It also burns up to %s, which would come back later.\n", display.Plural(int(k.Returned), "returned key"))
	}
	printLongerKeys(s, k, reach)
	return question.Ask("Burned keys never come back. Burn them?", "nothing was changed")
}

// printLongerKeys says how many keys a floor burns beyond the present size of a key space.
func printLongerKeys(s *remote.Session, k client.Keyspace, reach uint64) {
	if reach > k.Size {
		fmt.Fprintf(s.Stderr, "It also burns the first %d longer keys, once the key space grows.\n", reach-k.Size)
	}
}

// shareBelow estimates what fraction of its free keys the key space k would lose if an admin set a floor. The keys of a
// key space are numbered, shortest keys first, and a floor discards all free keys whose number is less than "position".
// For example, if 1,000 keys are free and the floor would discard 250 of them, the result is 0.25.
//
// The estimate also counts some keys as free that will never be issued, because an admin excluded them or a user chose
// them as link names. Such keys are spread evenly over the numbers, so they do not change the fraction.
func shareBelow(ctx context.Context, s *remote.Session, now *pb.BackupHeader, k client.Keyspace, position uint64) (float64, error) {
	var below, free, start, leasedTo uint64
	inTier := map[int]uint64{} // where the position is in each tier
	for _, row := range now.Keyspaces {
		if row.Name != k.Name {
			continue
		}

		size := fsm.SpaceOf(row).Size()
		end := min(position-min(position, start), size)
		inTier[int(row.Length)] = end
		below += end - min(end, row.HighWaterMark)
		free += size - row.HighWaterMark + row.Unused
		if row.LeasedTo > 0 {
			leasedTo = start + row.LeasedTo
		}
		start += size
	}

	// The leader gives up its buffer first, which has the keys that were leased last.
	free += k.Buffered
	below += k.Buffered - min(k.Buffered, leasedTo-min(leasedTo, position))

	for cursor := ""; ; {
		page, err := s.KeyRows(ctx, k.Name, client.UnusedKeys, rowsPerPage, cursor)
		if err != nil {
			return 0, err
		}
		for _, row := range page.Rows {
			end := inTier[row.Length]
			below += min(row.To, end) - min(row.From, end)
		}

		cursor = page.NextCursor
		if cursor == "" {
			return min(float64(below)/float64(max(free, 1)), 1), nil
		}
	}
}

// ConfirmCreation asks before 'kgs keyspace create' applies its floor, which it also does if
// the key space exists.
func ConfirmCreation(ctx context.Context, s *remote.Session, question *cli.Question, k client.NewKeyspace) error {
	k.DryRun = true
	preview, err := s.CreateKeyspace(ctx, k)
	if err != nil {
		return err
	}
	if preview.Exists {
		return Confirm(ctx, s, question, preview, k.Floor, nil)
	}

	fmt.Fprintf(s.Stderr, "With the floor %d, %s begins with %d of its %d keys burned. %d remain.\n",
		k.Floor, preview.Name, preview.Burned, preview.Size, preview.Left)
	printLongerKeys(s, preview, k.Floor)
	return question.Ask("Burned keys never come back. Create it?", "nothing was created")
}
