package backup

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/bucket"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	fileSuffix = ".backup"
	nameTime   = "20060102T150405Z"
)

// series is the start of the names of a cluster's scheduled backups. A scheduler touches no
// other files.
//
// Each recovery begins a new series. The cluster keeps its id, but the original may still run,
// as in a drill, and its backups may have changes that the recovery has lost.
type series string

// seriesOf returns the series of a cluster, or "" if it is not formed yet.
func seriesOf(state *pb.ClusterState) series {
	switch n := len(state.GetRecoveries()); {
	case state.GetClusterId() == "":
		return ""
	case n > 0:
		last := state.Recoveries[n-1]
		sum := sha256.Sum256(fmt.Appendln(nil, last.Index, last.Time))
		return series(fmt.Sprintf("kgs-%s.%x-", state.ClusterId, sum[:4])) // with a dash, it would start like the first series
	}
	return series("kgs-" + state.ClusterId + "-")
}

// name returns the name of a backup.
func (s series) name(made time.Time) string {
	return string(s) + made.UTC().Format(nameTime) + fileSuffix
}

// scheduledName matches the path of a backup of any series, and captures its cluster and its time.
var scheduledName = regexp.MustCompile(`/kgs-([0-9a-f]+)(?:\.[0-9a-f]+)?-(\d{8}T\d{6}Z)\.backup$`)

// stock is what a store has of a series.
type stock struct {
	backups   []string // oldest first
	newest    time.Time
	leftovers []string // parts that nobody writes any more
	busy      bool     // a node is writing a backup
}

// stockOf finds the series among the files of a store. It ignores backups with a time in the
// future, which come from a wrong clock.
func (s series) stockOf(files []bucket.File) (found stock) {
	marked := map[string]bool{} // the markers of complete backups
	for _, file := range files {
		stamp, ours := strings.CutPrefix(file.Name, string(s))
		stamp, complete := strings.CutSuffix(stamp, fileSuffix)
		made, err := time.Parse(nameTime, stamp)
		if !ours || !complete || err != nil || time.Until(made) > checkInterval {
			continue
		}
		found.backups, marked[markerOf(file.Name)] = append(found.backups, file.Name), true
		if made.After(found.newest) {
			found.newest = made
		}
	}

	slices.Sort(found.backups)
	for _, file := range files {
		switch age := time.Since(file.Modified); {
		case !strings.HasPrefix(file.Name, "."+string(s)) || !strings.HasSuffix(file.Name, partSuffix):
		case marked[file.Name] || age > abandonedAfter:
			found.leftovers = append(found.leftovers, file.Name)
		case age.Abs() < retryInterval: // a time in the future must not prevent backups
			found.busy = true
		}
	}

	return found
}

// surplus returns the files to delete.
func (s stock) surplus(keep int) []string {
	return slices.Concat(s.backups[:max(len(s.backups)-keep, 0)], s.leftovers)
}
