package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	defaultKeyspace = "default"
	// maxPercent is how much of a key space's remaining keys a drill may use.
	maxPercent = 1
	// linkGrace is how long a link outlasts the load at least, so that it can be verified.
	linkGrace = time.Hour
)

// plan says what a drill will write.
type plan struct {
	options
	linkKeyspace string
	tag          string // of this drill alone
}

// newPlan returns the plan for these options, unless it would harm a key space.
func newPlan(ctx context.Context, c *client.Client, o options) (plan, error) {
	p := plan{
		options:      o,
		linkKeyspace: o.keyspace,
		tag:          "drill-" + strings.ToLower(rand.Text()[:10]),
	}

	space, err := c.Keyspace(ctx, o.keyspace)
	if err != nil {
		return p, err
	}
	if !space.Standalone {
		return p, checkKeyspace(space, p.requests())
	}

	// Standalone keys cannot have links.
	p.linkKeyspace = defaultKeyspace
	linkSpace, err := c.Keyspace(ctx, p.linkKeyspace)
	if err != nil {
		return p, err
	}
	return p, cmp.Or(checkKeyspace(space, p.keyRequests()), checkKeyspace(linkSpace, p.links()))
}

// checkKeyspace returns an error unless a drill may use so many keys of a key space.
func checkKeyspace(space client.Keyspace, keys int) error {
	switch {
	case space.Redeemable:
		return cli.Local(fmt.Errorf("the key space %s is redeemable, so the drill would issue valid codes: choose another --keyspace", space.Name))
	case uint64(keys) > space.Left/100*maxPercent:
		return cli.Local(fmt.Errorf("the drill would use %s, over %d%% of the %s that the key space %s has left: lower --rate or --duration, or choose another --keyspace",
			counted(keys, "key"), maxPercent, humanize.Comma(int64(space.Left)), space.Name))
	}
	return nil
}

// checkOneCluster refuses addresses of several clusters. The drill would take their links for
// lost, and delete them in only one.
func checkOneCluster(views []view) error {
	for _, v := range views {
		if first := views[0]; v.status.ClusterID != first.status.ClusterID {
			return fmt.Errorf("%s is in cluster %s, but %s is in cluster %s: set --addr to the nodes of one cluster",
				first.address, first.status.ClusterID, v.address, v.status.ClusterID)
		}
	}
	return nil
}

// announce says what the drill will cost, and how to find its links if it is killed.
func (p plan) announce(w io.Writer) {
	cost := fmt.Sprintf("%s of the key space %s", counted(p.requests(), "key"), p.keyspace)
	if p.linkKeyspace != p.keyspace {
		cost = fmt.Sprintf("%s of the key space %s, and %s of %s", counted(p.keyRequests(), "key"), p.keyspace, grouped(p.links()), p.linkKeyspace)
	}
	fmt.Fprintf(w, "This drill runs for %s, and uses %s. Its links have the tag %s.\n", p.duration, cost, p.tag)
}

func (p plan) links() int       { return p.requests() / 2 }
func (p plan) keyRequests() int { return p.requests() - p.links() }

// urlPrefix returns the beginning of all targets. No host has a name in .invalid (RFC 2606).
func (p plan) urlPrefix() string { return "https://kgs.invalid/" + p.tag + "/" }

// link returns a link whose target no other number has.
func (p plan) link(number int) client.NewLink {
	return client.NewLink{
		URL:      fmt.Sprint(p.urlPrefix(), number),
		Keyspace: p.linkKeyspace,
		Tags:     []string{p.tag},
		TTL:      (p.duration + linkGrace).Round(time.Second).String(),
	}
}
