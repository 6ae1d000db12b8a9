package drill

import (
	"errors"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func grouped(n int) string { return humanize.Comma(int64(n)) }

// counted returns a count with its noun, such as "1 link" or "1,500 links".
func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return grouped(n) + " " + noun + "s"
}

// reason returns why a request has failed. A node's refusal says more than the timeout that has
// ended the retries.
func reason(err error) string {
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return display.OneLine(refusal)
	}
	return strings.TrimPrefix(remote.Reason(err), client.ErrUnreachable.Error()+": ")
}

// describeLeader returns the leader's id, and its address if it advertises one.
func describeLeader(s client.ClusterStatus) string {
	if address := leaderAddress(s); address != "" {
		return display.Printable(s.Leader + " at " + address)
	}
	return display.Printable(s.Leader)
}

func leaderAddress(s client.ClusterStatus) string {
	for _, n := range s.Nodes {
		if n.ID == s.Leader {
			return n.HTTP
		}
	}
	return ""
}

// clock returns the local time of day, by which an admin finds an event in the nodes' logs.
func clock(t time.Time) string { return t.Local().Format("15:04:05.000") }
