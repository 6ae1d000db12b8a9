package drill

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	maxDuration = 24 * time.Hour
	maxRate     = 1000
	maxRequests = 1_000_000 // the drill keeps each key in memory
)

const help = `Prove that the cluster survives the loss of its leader. The drill takes keys and creates
links through the addresses of --addr, which may be one load balancer, and retries as the
clients of kgs do. It causes no fault itself: it names the leader, and you kill that node,
freeze it or cut it off.

The drill is safe in production, and needs the role write. It uses up one key per request,
and refuses a key space that is redeemable or would lose over 1% of its remaining keys. Its
links have a tag of their own, and count no visits. It deletes them at the end, and no
others. If the drill is killed, they expire after --duration plus an hour. Webhooks see these
links being created, with a target below https://kgs.invalid/, and being deleted. A rate
limit must allow --rate, and five status requests per second.

At the end, the drill checks its keys, and visits its links at each address. To check every
node's copy, list all nodes in --addr. The exit code is 0 if the leader changed and
everything held. Ctrl-C or SIGTERM ends the drill early, with the same checks. Each of these
failures gives exit code 2:

  repeated_key      a key came twice
  lost_link         an address lacks an acknowledged link, or redirects it elsewhere
  unchecked_links   a ready address does not answer for some links, or all are down
  failed_request    a request was refused, got a wrong answer, or failed until --timeout
  long_pause        the longest pause was above --max-pause
  no_leader_change  no other node became the leader
  links_left        the drill could not delete its links; it prints a command that does

The longest pause is the longest time in which no link could be created at any address. It
includes any stall of your own machine, and can be too high by 80ms, or by 4s at --rate 1.

The report also names the nodes that are still down, and counts slow requests and retried
visits. These are no failures. A request can take longer than the pause, because it waits up
to 3s for a silent node, and the drill keeps trying every address. A retried visit would
have failed or hung in a browser. Behind a TCP balancer, real visitors fail more often,
because the drill reuses the connections that work.

In a pipeline, cause the fault after the line on stderr that contains "Kill it". The drill
prints a warning instead if the cluster cannot lose a node, or if only the leader's address
works. With --json, stdout gets one line with these fields:

  passed, failures (each with code and detail), tag, duration_ms, nodes_down
  leaders (id, term, and seen_at, which can be over a second after the election)
  keys_taken, links_created, links_deleted (a lost response can make the last two differ)
  longest_pause (ms, started_at, and until_end if writes did not resume)
  slow_requests (those over a second), slowest_request_ms
  repeated_keys, failed_requests (each with a count, and up to five cases as evidence)
  addresses (address, served, retried, unchecked, lost_links, down, problem)`

// options are the flags of a drill.
type options struct {
	duration time.Duration
	rate     int // requests per second
	keyspace string
	maxPause time.Duration // 0: no limit
}

// NewCommand returns 'kgs cluster drill'.
func NewCommand(f *remote.Flags) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "drill",
		Short: "Check that no key repeats and no link is lost while you kill the leader",
		Long:  help,
		Example: `  kgs cluster drill
  kgs cluster drill --duration 5m --max-pause 2s --json >drill.json`,
		Args:    cli.Args(),
		PreRunE: o.check,
	}

	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
		cli.OutliveReaders() // Ctrl-C also ends a 'tee', and the links must still be deleted

		config := client.Config{Addrs: f.Addrs, Token: f.Token, TLS: f.TLS, Timeout: f.Timeout}
		return run(ctx, s, config, o)
	})

	flags := cmd.Flags()
	flags.DurationVar(&o.duration, "duration", time.Minute, "how long to send requests")
	flags.IntVar(&o.rate, "rate", 50, "requests per second; half of them take a key, and half create a link")
	flags.StringVar(&o.keyspace, "keyspace", defaultKeyspace, "`NAME` of the key space; if it is standalone, the links use the default one")
	flags.DurationVar(&o.maxPause, "max-pause", 0, "fail if writes pause for longer (default no limit)")
	return cmd
}

func (o *options) check(cmd *cobra.Command, _ []string) error {
	switch {
	case o.duration < time.Second || o.duration > maxDuration:
		return cli.UsageError(cmd, "--duration %s: want a second to a day", o.duration)
	case o.rate < 1 || o.rate > maxRate:
		return cli.UsageError(cmd, "--rate %d: want 1 to %d", o.rate, maxRate)
	case o.requests() > maxRequests:
		return cli.UsageError(cmd, "a drill sends at most %s requests, not %s: lower --rate or --duration", grouped(maxRequests), grouped(o.requests()))
	case cmd.Flags().Changed("max-pause") && o.maxPause <= 0:
		return cli.UsageError(cmd, "--max-pause %s: want more than 0", o.maxPause)
	}
	return nil
}

// interval returns the time between two requests.
func (o *options) interval() time.Duration { return time.Second / time.Duration(o.rate) }

// requests returns how many requests the drill sends at most. Each uses one key.
func (o *options) requests() int { return max(int(o.duration/o.interval()), trialRequests) }
