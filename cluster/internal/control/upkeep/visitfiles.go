package upkeep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	visitFilePrefix = "visits-"
	maxVisitFiles   = 100 // one for each stop
	replayTimeout   = 5 * time.Second
	replayRetry     = time.Second
)

// VisitFiles manages the files visits-* in a data directory. They hold the batches of visits that a node could
// not write to the raft log before it stopped, for example because the other nodes had stopped first. After its
// next start, the node writes these batches to the log.
//
// The cluster counts a batch only once, however often it is written. So the node need not remember which batches it
// has written, and simply removes a file once the cluster has accepted the file's last batch.
type VisitFiles struct {
	FS   vfs.FS
	Dir  string
	Disk *disk.Guard
	Log  hclog.Logger
}

// Save writes the remaining batches of a source to a new file. There must be at least one.
func (f VisitFiles) Save(batches []*pb.RecordVisits) error {
	if full, completelyFull := f.Disk.Fullness(); completelyFull { // a few megabytes may use the reserve
		return fmt.Errorf("%w on %s", disk.ErrFull, full)
	}

	paths, err := f.list()
	if err != nil {
		return err
	}
	if len(paths) >= maxVisitFiles {
		return fmt.Errorf("the visits of %d earlier stops still wait in %s", len(paths), f.Dir)
	}

	var data bytes.Buffer
	for _, batch := range batches {
		if _, err := protodelim.MarshalTo(&data, batch); err != nil {
			return err
		}
	}
	return disk.ReplaceFile(f.FS, f.FS.PathJoin(f.Dir, fmt.Sprintf("%s%016x", visitFilePrefix, batches[0].Source)), data.Bytes())
}

func (f VisitFiles) list() (paths []string, err error) {
	names, err := f.FS.List(f.Dir)
	for _, name := range names {
		if strings.HasPrefix(name, visitFilePrefix) {
			paths = append(paths, f.FS.PathJoin(f.Dir, name))
		}
	}
	slices.Sort(paths)
	return paths, err
}

// Replay records the batches of all files that exist now. It retries until they are accepted,
// or ctx ends.
func (f VisitFiles) Replay(ctx context.Context, record func(context.Context, *pb.RecordVisits) error) {
	paths, err := f.list()
	if err != nil {
		f.Log.Warn("cannot look for visits from before the last stop; the next start tries again", "error", err)
	}

	for _, path := range paths {
		if strings.HasSuffix(path, ".tmp") { // see disk.ReplaceFile
			f.Log.Warn("visits from before the last stop are lost, because their file was not completed", "file", path)
			f.remove(path)
			continue
		}

		data, err := disk.ReadFile(f.FS, path)
		if err != nil {
			f.Log.Warn("cannot read visits from before the last stop; the next start tries again", "file", path, "error", err)
			continue
		}

		switch err := replay(ctx, bytes.NewReader(data), record); {
		case ctx.Err() != nil:
			return
		case err != nil:
			f.Log.Error("visits from before the last stop are lost, because their file is damaged", "file", path, "error", err)
		default:
			f.Log.Info("counted the visits from before the last stop", "file", path)
		}
		f.remove(path)
	}
}

func (f VisitFiles) remove(path string) {
	if err := f.FS.Remove(path); err != nil {
		f.Log.Warn("cannot remove a file of visits", "file", path, "error", err)
	}
}

func replay(ctx context.Context, file *bytes.Reader, record func(context.Context, *pb.RecordVisits) error) error {
	for file.Len() > 0 {
		batch := &pb.RecordVisits{}
		if err := protodelim.UnmarshalFrom(file, batch); err != nil {
			return err
		}
		if len(batch.Links)+len(batch.Missed) == 0 { // each zero byte decodes as such a batch
			return errors.New("a batch has no visits")
		}

		for {
			attempt, cancel := context.WithTimeout(ctx, replayTimeout)
			err := record(attempt, batch)
			cancel()
			if err == nil {
				break
			}
			if errors.Is(err, fsm.ErrInvalidCommand) || ctx.Err() != nil {
				return err
			}
			cancelable.Sleep(ctx, replayRetry)
		}
	}
	return nil
}
