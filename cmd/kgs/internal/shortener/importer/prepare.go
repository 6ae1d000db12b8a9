package importer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// parseMap parses the values of --map.
func parseMap(values []string) (map[string]string, error) {
	pairs := map[string]string{}
	for _, value := range values {
		list := strings.Split(value, ",")
		if strings.Count(value, "=") != len(list) { // the comma belongs to a name
			list = []string{value}
		}

		for _, pair := range list {
			at := strings.LastIndexByte(pair, '=')
			if at < 1 {
				return nil, fmt.Errorf("--map %s: want THEIRS=OURS, such as Ziel=url", pair)
			}
			if _, twice := pairs[pair[:at]]; twice {
				return nil, fmt.Errorf("--map %s: that column is mapped twice", pair)
			}
			pairs[pair[:at]] = pair[at+1:]
		}
	}

	return pairs, nil
}

// askCluster fills in the import options that depend on the cluster: the cluster's current time, and whether the user's
// token may import a link's history, such as its creation time and its author. askCluster fails only if no address
// leads to a node.
//
// If the cluster does not answer in time, askCluster assumes that the token may import histories. If that guess is
// wrong, the cluster refuses the rows, and the user can simply import them again. The opposite mistake is harder to
// repair: the links would be created without their history, and a second import would find their aliases taken.
func askCluster(ctx context.Context, s *remote.Session, o *options) error {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()

	o.Now = time.Now()
	o.KeepHistory = true
	o.KeepAuthors = true
	status, err := s.ClusterStatus(ctx)
	if errors.Is(err, client.ErrUnreachable) && ctx.Err() == nil && !s.Cmd.Flags().Changed("timeout") {
		return err
	}
	if err != nil {
		o.KeepHistory = isRetryable(err) || client.HasCode(err, client.CodeUnauthorized) // the first batch reports that
		return nil
	}

	o.commands = status.Commands
	if !status.Clock.Cluster.IsZero() {
		o.Now = status.Clock.Cluster
	}

	self, err := s.Self(ctx)
	o.tokenDomain = self.Domain
	o.KeepHistory = self.Role == "admin" || self.Role == "editor" || err != nil && isRetryable(err)
	o.KeepAuthors = o.KeepHistory && self.Role != "editor"
	return nil
}

// askCutoff returns predictor.cutoff. Without an answer, it assumes that expired links are kept.
func askCutoff(ctx context.Context, s *remote.Session, o options) time.Time {
	if o.commands == 0 { // askCluster has waited in vain
		return time.Time{}
	}

	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()

	retention, _ := s.Retention(ctx)
	kept, err := timetext.ParseDuration(retention.KeepExpired)
	if err != nil { // also for client.KeepForever
		return time.Time{}
	}
	return o.Now.Add(-kept)
}

func hasNames(o linkfile.Options) bool { return len(o.Map) > 0 || len(o.Ignore) > 0 }
