package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// maxClockOffset is how far a clock may be from the others.
const maxClockOffset = 30 * time.Second

func (l *List) checkClocks(f Facts) {
	if ahead := f.Status.Clock.Ahead(); ahead > 0 {
		l.add(inStatus, client.Warning{
			Name: clusterClockAhead,
			Parts: explain(fmt.Sprintf("the cluster's clock, by which links expire, is %s the nodes'", describeOffset(ahead)),
				run("check their clocks, then set it", "kgs cluster clock --set")),
		})
	}

	var answered []cluster.NodeStatus
	for _, n := range f.Status.Nodes {
		if !n.Silent {
			answered = append(answered, n)
		}
	}

	reference, agreeing := commonClock(answered)
	others := "most nodes"
	advice := "correct it, best with NTP"
	if agreeing <= len(answered)/2 {
		others = reference.ID
		advice = "correct the one that is wrong, best with NTP"
	}

	for _, n := range answered {
		if offset := n.ClockAhead - reference.ClockAhead; offset.Abs() > maxClockOffset {
			l.add(inStatus, client.Warning{
				Name: clockWrong,
				Parts: explain(fmt.Sprintf("the clock of %s is %s that of %s", n.ID, describeOffset(offset), others),
					say(advice), run("compare the clocks", "kgs cluster clock")),
				Node: n.ID,
			})
		}
	}
}

// commonClock returns the node with whose clock the most nodes agree, and their number. The
// answering node is no better a reference than another, because its clock may be the wrong one.
func commonClock(nodes []cluster.NodeStatus) (reference cluster.NodeStatus, agreeing int) {
	var leastDistance time.Duration
	for _, candidate := range nodes {
		count := 0
		var distance time.Duration
		for _, n := range nodes {
			if offset := (n.ClockAhead - candidate.ClockAhead).Abs(); offset <= maxClockOffset {
				count++
				distance += offset
			}
		}

		if count > agreeing || count == agreeing && distance < leastDistance {
			reference, agreeing, leastDistance = candidate, count, distance
		}
	}
	return reference, agreeing
}

// describeOffset puts a difference between clocks into words, such as "45s behind".
func describeOffset(d time.Duration) string {
	if d < 0 {
		return (-d).Round(time.Second).String() + " behind"
	}
	return d.Round(time.Second).String() + " ahead of"
}
