package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// Compaction is the progress of [Client.Compact].
type Compaction struct {
	// Index is the log entry before which everything is erased. It is 0 while expired links are being deleted.
	Index uint64           `json:"index"`
	Done  bool             `json:"done"`
	Nodes []CompactingNode `json:"nodes"`
}

// CompactingNode is the progress of one member.
type CompactingNode struct {
	ID         string `json:"id"`
	State      string `json:"state"`             // waiting, working, done, failed or silent
	Percent    int    `json:"percent,omitempty"` // while it is working
	FreedBytes int64  `json:"freed_bytes"`       // once it is done
	Reason     string `json:"reason,omitempty"`  // why it waits, has failed or is silent
}

const (
	// The pause between two requests of Compact doubles from the first to the longest.
	firstCompactPause   = 25 * time.Millisecond
	longestCompactPause = 500 * time.Millisecond

	// maxCompactSilence is how long a member may not answer during a compaction, which allows for a restart.
	maxCompactSilence = time.Minute
	// maxCompactStandstill is how long a compaction may make no progress. A node itself waits an hour for a backup.
	maxCompactStandstill = 2 * time.Hour
)

// Compact erases the old text of deleted and edited links from the disks of all members now, instead of after eight
// days. It returns nil once every member is done, which takes minutes with millions of links. Meanwhile it calls
// progress, which may be nil, about twice a second. If ctx ends, the members still finish their work.
//
// The error has CodeRefused unless every member answers at the start. It needs the role admin.
func (c *Client) Compact(ctx context.Context, progress func(Compaction)) (Compaction, error) {
	var last Compaction
	watch := compactionWatch{changed: time.Now(), silent: map[string]time.Time{}}

	for pause := firstCompactPause; ; pause = min(2*pause, longestCompactPause) {
		var now Compaction
		if _, err := c.mutate(ctx, http.MethodPost, "/v1/cluster/compact", map[string]uint64{"index": last.Index}, nil, &now); err != nil {
			return last, err
		}
		if progress != nil {
			progress(now)
		}
		if err := watch.check(last, now); now.Done || err != nil {
			return now, err
		}

		last = now
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return last, ctx.Err()
		}
	}
}

// compactionWatch notices that a compaction will not finish.
type compactionWatch struct {
	changed time.Time            // when the progress last differed
	silent  map[string]time.Time // since when, by member
}

func (w *compactionWatch) check(last, now Compaction) error {
	for _, n := range now.Nodes {
		since, wasSilent := w.silent[n.ID]
		switch {
		case n.State == "failed":
			return fmt.Errorf("%s cannot compact: %s", n.ID, n.Reason)
		case n.State != "silent":
			delete(w.silent, n.ID)
		case !wasSilent:
			w.silent[n.ID] = time.Now()
		case time.Since(since) >= maxCompactSilence:
			return fmt.Errorf("%s has not answered for a minute: %s", n.ID, n.Reason)
		}
	}

	if !slices.Equal(last.Nodes, now.Nodes) {
		w.changed = time.Now()
	}
	if time.Since(w.changed) >= maxCompactStandstill {
		return errors.New("the compaction has made no progress for two hours")
	}
	return nil
}
