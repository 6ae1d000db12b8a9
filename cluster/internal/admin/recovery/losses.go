package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/numtext"
)

// maxListed limits the gaps, the batches and the links that Damage.Lost names one by one.
const maxListed = 20

// describeLosses returns Damage.Lost for a log with these gaps. It finds the losses behind them in a
// trial run of the repaired log.
func (s *Stopped) describeLosses(gaps []repair.Gap) string {
	if len(gaps) == 0 {
		return ""
	}

	found := losses{keys: map[string]uint64{}}
	found.err = s.dir.Machine.ResultsAfter(s.unapplied(), found.addEntry)

	var entries []string
	for _, gap := range gaps {
		if gap.First == gap.Last {
			entries = append(entries, fmt.Sprintf("log entry %d", gap.First))
		} else {
			entries = append(entries, fmt.Sprintf("log entries %d to %d", gap.First, gap.Last))
		}
	}
	return strings.Join(slices.Concat(shortened(entries, "ranges of log entries"), found.lines()), "\n")
}

// losses collects the readable commands behind a gap that no longer have their effect.
type losses struct {
	batches []string
	links   []string
	keys    map[string]uint64 // the leased keys of each key space whose creation is lost
	err     error             // why the trial run ended early
}

func (l *losses) addEntry(index uint64, entry *pb.Entry, results []*pb.Result) {
	for i, result := range results {
		isRetry := result.Index != index // it has the result of its first attempt
		if entry.BehindGap && !isRetry {
			l.add(entry.Commands[i], result, time.UnixMilli(entry.Time))
		}
	}
}

func (l *losses) add(c *pb.Command, result *pb.Result, at time.Time) {
	batch, lease := c.GetTakeCodes(), c.GetLease()
	lacksKeyspace := result.Code == pb.Code_KEYSPACE_NOT_FOUND
	if batch != nil && (result.Code == pb.Code_OK || lacksKeyspace) {
		l.batches = append(l.batches, fmt.Sprintf("the batch of %s codes in %q with the label %q, issued at %s UTC",
			numtext.Grouped(batch.Count), batch.Keyspace, batch.Label, at.UTC().Format(time.DateTime)))
	}
	if (batch != nil || lease != nil) && lacksKeyspace && !lease.GetRetried() {
		l.keys[cmp.Or(batch.GetKeyspace(), lease.GetKeyspace())] += batch.GetCount() + lease.GetCount()
	}

	// A link without a key is only a first attempt, which the leader has repeated.
	link := c.GetCreateLink()
	key := cmp.Or(link.GetAlias(), link.GetTakenKey(), link.GetGenerated().GetKey())
	if key != "" && result.Code != pb.Code_OK && !slices.Contains(repeatedByLeader, result.Code) {
		l.links = append(l.links, fmt.Sprintf("the link %q to %q, unless it was refused at the time too: %v",
			fsm.LinkName(fsm.LinkID(link.Domain, key)), link.GetLink().GetUrl(), fsm.ResultError(result)))
	}
}

// repeatedByLeader are the refusals of a new link after which the leader tries again.
var repeatedByLeader = []pb.Code{pb.Code_GENERATED_KEY_BOUND, pb.Code_URLS_NOT_INDEXED, pb.Code_ALIASES_NOT_CLAIMED}

func (l *losses) lines() []string {
	lines := slices.Concat(shortened(l.batches, "batches"), shortened(l.links, "links"))
	for _, name := range slices.Sorted(maps.Keys(l.keys)) {
		lines = append(lines, fmt.Sprintf("the key space %q, which has issued about %s keys in the readable entries: create it again with the same settings, "+
			"and with a --floor of that number plus a tenth of all its keys, for the lost entries", name, numtext.Grouped(l.keys[name])))
	}
	if l.err != nil {
		lines = append(lines, fmt.Sprintf("perhaps more, because the later entries cannot be tried: %v", l.err))
	}
	return lines
}

// shortened returns up to maxListed lines, and one that counts the others.
func shortened(lines []string, what string) []string {
	if len(lines) <= maxListed {
		return lines
	}
	return append(lines[:maxListed], fmt.Sprintf("more %s: %s", what, numtext.Grouped(uint64(len(lines)-maxListed))))
}
