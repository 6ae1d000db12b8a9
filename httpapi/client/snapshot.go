package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// Backups and restores can take any time, so they are limited by their context and not by
// Config.Timeout.

// Backup writes a backup of the cluster to w. If a node fails before it has sent the first byte, Backup tries the next
// node. Backup returns nil only if the data ends with the backup's checksum. After an error, the data written to w is
// unusable.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	return c.download(ctx, nil, w, (*backupEnd).check)
}

// download writes a backup or its header to w. check says whether it is complete.
func (c *Client) download(ctx context.Context, query url.Values, w io.Writer, check func(*backupEnd) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	running := c.begin(ctx, &call{
		method: http.MethodGet,
		path:   snapshotPath,
		query:  query,
		alone:  true,
		stream: true,
		hold:   batchTimeout,
	})

	for {
		got, err := running.answer()
		if err != nil {
			return err
		}

		end := newBackupEnd()
		_, got.err = io.Copy(io.MultiWriter(end, w), got.response.Body)
		got.response.Body.Close()
		switch {
		case got.err == nil:
			return check(end)
		case !errors.Is(got.err, errNoBackup):
			return fmt.Errorf("the backup is incomplete: %w", got.err)
		case end.size > 0: // w is no longer empty
			return got.err
		}

		if err := running.recordFailure(got); err != nil {
			return err
		}
	}
}

const snapshotPath = "/v1/cluster/snapshot"

// maxBackupHeader is a little more than the largest header that a node writes, in bytes.
const maxBackupHeader = 65 << 20

// BackupHeader returns the header that a backup of the cluster would start with. It describes
// the log and the key spaces, without their secrets.
func (c *Client) BackupHeader(ctx context.Context) ([]byte, error) {
	var header headerBuffer
	if err := c.download(ctx, url.Values{"only": {"header"}}, &header, (*backupEnd).checkHeader); err != nil {
		return nil, err
	}
	return header, nil
}

// headerBuffer keeps a whole backup out of memory, in case a proxy has dropped the query.
type headerBuffer []byte

func (b *headerBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) > maxBackupHeader {
		return 0, errors.New("the answer is longer than a header")
	}
	*b = append(*b, p...)
	return len(p), nil
}

// Restored is the result of a restore.
type Restored struct {
	Index     uint64       `json:"index"`
	Backup    BackupOrigin `json:"backup"`
	Adopted   bool         `json:"adopted"`            // the backup came from another cluster
	Disaster  bool         `json:"disaster,omitempty"` // writes may be lost, so small key spaces are suspended
	Links     uint64       `json:"links"`
	LinksLost uint64       `json:"links_lost"` // links that existed before and are not in the backup

	// LinksUndeleted counts the deleted links that the backup has brought back.
	LinksUndeleted uint64 `json:"links_undeleted,omitempty"`

	Keyspaces []RestoredKeyspace `json:"keyspaces"`
	Warnings  []string           `json:"warnings,omitempty"`
	Meta      Meta               `json:"-"`
}

// BackupOrigin tells where and when a backup was made.
type BackupOrigin struct {
	ClusterID string    `json:"cluster_id"`
	Index     uint64    `json:"index"`
	Term      uint64    `json:"term"`
	Time      time.Time `json:"time"`
}

// RestoredKeyspace is one tier of a key space (its keys of one length) after a restore. Its figures count
// positions, including the positions of excluded keys. For the numbers of keys, see Keyspace.
type RestoredKeyspace struct {
	Name          string `json:"name"`
	Length        int    `json:"length,omitempty"` // if the key space has grown; it then has an entry for each tier
	Burned        uint64 `json:"burned"`           // positions that are used now, but were not in the backup
	HighWaterMark uint64 `json:"high_water_mark"`  // the position (the number of a key) from which keys are generated next
	Left          uint64 `json:"left"`             // positions that can still be generated, and skipped ones that stay unused
}

// WithFloor sets the floor of a restore for one key space.
func WithFloor(keyspace string, position uint64) Option {
	return func(o *options) { o.floors = append(o.floors, fmt.Sprintf("%s=%d", keyspace, position)) }
}

// WithAutoFloor is for restoring a cluster's own backup after the cluster has lost writes. Such a cluster may have
// forgotten keys that it issued. To avoid issuing those keys again, the restore skips ("burns") a wide margin of keys
// in every key space, and suspends the small key spaces; see KeyspaceChanges.Resume.
//
// You do not need the option if no writes were lost. Nor do you need it for the backup of another cluster, because kgs
// then always assumes lost writes.
func WithAutoFloor() Option {
	return func(o *options) { o.floors = append(o.floors, "auto") }
}

// Restore restores the backup in file into the running cluster. Retries use the same idempotency key, so the backup is
// restored only once.
//
// The parameter floor makes the key spaces skip keys. Each key space issues its keys in a fixed order, and a key's
// position is its number in that order. After the restore, no key with a position below floor is issued. Pass 0 for no
// floor. To give one key space a different floor, use [WithFloor].
//
// The cluster runs the restore as a job, and Restore waits for that job. Restore sends the file again only if the
// receiving node fails before the other nodes have a copy. If ctx ends first, Restore takes up to two more seconds to
// cancel the job. If the cancellation fails, the job may continue, and the error is [ErrOutcomeUnknown].
func (c *Client) Restore(ctx context.Context, file io.ReaderAt, size int64, floor uint64, opts ...Option) (Restored, error) {
	o := optionsOf(opts)
	key := keyOrNew(o.idempotencyKey)
	opts = append(slices.Clip(opts), WithIdempotencyKey(key))
	for jobs := 1; ; jobs++ {
		job, err := c.StartRestore(ctx, file, size, floor, opts...)
		if err != nil {
			return Restored{}, err
		}

		o.report(job)
		if !job.Ended() {
			id := job.ID
			if job, err = c.WaitRestore(ctx, id, opts...); err != nil {
				return Restored{}, withKey(key, c.abandonRestore(ctx, id, err))
			}
		}

		if job.Result != nil {
			return *job.Result, nil
		}
		if job.Reason != "interrupted" || jobs == maxRestoreJobs {
			return Restored{}, job.Err()
		}
	}
}

// abandonRestore tries to cancel a job for which Restore cannot wait any longer because of err.
func (c *Client) abandonRestore(ctx context.Context, id string, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()
	if c.CancelRestore(ctx, id) != nil {
		return unknownIf(true, err)
	}
	return fmt.Errorf("%w; nothing was restored", err)
}
