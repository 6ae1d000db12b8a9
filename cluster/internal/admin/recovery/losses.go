package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// maxListed limits the gaps, the batches and the links that Damage.Lost names one by one.
const maxListed = 20

// describeLosses returns Damage.Lost for a log with these gaps. It finds the losses behind them in a
// trial run of the repaired log.
func (s *Stopped) describeLosses(gaps []repair.Gap) string {
	if len(gaps) == 0 {
		return ""
	}

	var entries []string
	for _, gap := range gaps {
		entries = append(entries, s.describeGap(gap))
	}

	found := losses{positions: map[string]uint64{}}
	found.err = s.dir.Machine.ResultsAfter(s.unapplied(), found.addEntry)
	return strings.Join(slices.Concat(shortened(entries, "ranges of log entries"), found.lines()), "\n")
}

// describeGap names the entries of a gap, and their time. On a quiet node, that can be days before the
// last write.
func (s *Stopped) describeGap(gap repair.Gap) string {
	entries := fmt.Sprintf("log entries %d to %d", gap.First, gap.Last)
	if gap.First == gap.Last {
		entries = fmt.Sprintf("log entry %d", gap.First)
	}

	after := cmp.Or(gap.After, s.dir.Machine.Clock().UnixMilli())
	before := cmp.Or(gap.Before, time.Now().UnixMilli())
	return fmt.Sprintf("%s, from between %s and %s UTC: repeat the writes of that time, above all revocations and exclusions",
		entries, formatTime(after), formatTime(before))
}

func formatTime(millis int64) string { return time.UnixMilli(millis).UTC().Format(time.DateTime) }

// losses collects the readable commands behind a gap that no longer have their effect.
type losses struct {
	batches []string
	links   []string
	err     error // why the trial run ended early

	// positions counts the leased and excluded keys of each key space whose creation is lost. That is
	// rare, because a node flushes its state after a creation. Releases up to 0.12.0 do not.
	positions map[string]uint64
}

func (l *losses) addEntry(index uint64, entry *pb.Entry, results []*pb.Result) {
	if !entry.BehindGap {
		return
	}

	for i, c := range entry.Commands {
		// A retry has the result of its first attempt. Of a lease, the last attempt counts instead.
		if isRetry := results[i].Index != index; !isRetry || c.GetLease() != nil {
			l.countPositions(c, results[i])
			l.addBatch(c.GetTakeCodes(), results[i], entry.Time)
			l.addBatchUpdate(c.GetUpdateTake(), results[i], entry.Time)
			l.addLink(c.GetCreateLink(), results[i])
		}
	}
}

func (l *losses) countPositions(c *pb.Command, result *pb.Result) {
	lease, batch, exclusion := c.GetLease(), c.GetTakeCodes(), c.GetExcludeKeys()
	name := cmp.Or(lease.GetKeyspace(), batch.GetKeyspace(), exclusion.GetKeyspace())
	_, wasMissing := l.positions[name]
	isMissing := name != "" && result.Code == pb.Code_KEYSPACE_NOT_FOUND

	if (wasMissing || isMissing) && !lease.GetRetried() {
		l.positions[name] += lease.GetCount() + batch.GetCount() + uint64(len(exclusion.GetKeys()))
	}
}

// addBatch lists a batch of codes, unless its own terms have caused a refusal. batch may be nil.
func (l *losses) addBatch(batch *pb.TakeCodes, result *pb.Result, millis int64) {
	if batch == nil {
		return
	}

	line := fmt.Sprintf("the batch of %s codes in %q with the label %q, issued at %s UTC",
		humanize.Comma(int64(batch.Count)), batch.Keyspace, batch.Label, formatTime(millis))
	switch result.Code {
	case pb.Code_OK, pb.Code_KEYSPACE_NOT_FOUND:
		l.batches = append(l.batches, line)
	case pb.Code_NOT_ENOUGH_UNUSED:
		l.batches = append(l.batches, line+", unless too few codes were left")
	}
}

// addBatchUpdate lists a pause or a new expiry that no longer fits the other times of its batch, because
// a lost entry may have changed those. update may be nil.
func (l *losses) addBatchUpdate(update *pb.UpdateTake, result *pb.Result, millis int64) {
	if update != nil && result.Code == pb.Code_LINK_TIMES {
		l.batches = append(l.batches, fmt.Sprintf("the new start or expiry of batch %d in %q, from %s UTC, unless it was refused at the time too",
			update.Take, update.Keyspace, formatTime(millis)))
	}
}

// addLink lists a new link that the repair does not create. link may be nil.
func (l *losses) addLink(link *pb.CreateLink, result *pb.Result) {
	// A link without a key is only a first attempt, which the leader has repeated.
	key := cmp.Or(link.GetAlias(), link.GetTakenKey(), link.GetGenerated().GetKey())
	if key == "" || slices.Contains(repeatedByLeader, result.Code) {
		return
	}

	line := fmt.Sprintf("the link %q to %q", fsm.LinkName(fsm.LinkID(link.Domain, key)), link.GetLink().GetUrl())
	if result.Code != pb.Code_OK {
		l.links = append(l.links, fmt.Sprintf("%s, unless it was refused at the time too: %v", line, fsm.ResultError(result)))
	} else if result.Found && link.Generated != nil {
		l.links = append(l.links, fmt.Sprintf("%s, unless its caller got the equal link %q", line, fsm.LinkName(result.Key)))
	}
}

// repeatedByLeader are the refusals of a new link after which the leader tries again.
var repeatedByLeader = []pb.Code{pb.Code_GENERATED_KEY_BOUND, pb.Code_URLS_NOT_INDEXED, pb.Code_ALIASES_NOT_CLAIMED}

func (l *losses) lines() []string {
	lines := slices.Concat(shortened(l.batches, "batches"), shortened(l.links, "links"))
	for _, name := range slices.Sorted(maps.Keys(l.positions)) {
		lines = append(lines, fmt.Sprintf("the key space %q, which has used about %s keys in the readable entries: "+
			"create it again with the same settings, and repeat its exclusions", name, humanize.Comma(int64(l.positions[name]))))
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
	return append(lines[:maxListed], fmt.Sprintf("more %s: %s", what, humanize.Comma(int64(len(lines)-maxListed))))
}
