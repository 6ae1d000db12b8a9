package backup

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// confirmRestore says what a restore discards, and returns an error unless the user agrees.
func confirmRestore(ctx context.Context, s *remote.Session, f *remote.Flags, question *cli.Question, info fileInfo, warnings []string) error {
	asking, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	status, err := s.ClusterStatus(asking)
	if err != nil {
		return err
	}

	fmt.Fprintf(s.Stderr, "The backup is of cluster %s at %s, and has %s.\n", info.ClusterID, display.Time(info.Time), display.Plural(int(info.Links), "link"))
	for _, addr := range f.Addrs {
		if links, ok := countLinks(asking, f, addr); ok {
			fmt.Fprintf(s.Stderr, "Cluster %s has %s now.\n", status.ClusterID, display.Plural(links, "link"))
			break
		}
	}

	fmt.Fprint(s.Stderr, `A restore discards all links, changes and visits that are not in the backup, and brings back
links that were deleted since. Keys that were taken can no longer be returned.
Visits that have counted toward a limit stay used.
To keep the newer links, first run 'kgs snapshot save NEW-FILE', and afterwards
'kgs links restore NEW-FILE --all'. That leaves the restored links as they are.
`)
	printWarnings(s.Stderr, warnings)
	return question.Ask(fmt.Sprintf("Restore cluster %s?", status.ClusterID), "nothing was restored")
}

// refuseUnasked returns an error unless the cluster is known to have no link that a restore could discard. now and
// unread are the results of currentHeader.
func refuseUnasked(now *pb.BackupHeader, unread error) error {
	switch {
	case unread != nil:
		return fmt.Errorf("nothing was restored, because the cluster's links could not be counted: %w", unread)
	case now.Links > 0:
		return cli.Local(fmt.Errorf("nothing was restored: the cluster has %s, and a restore discards all that the backup lacks; "+
			"add --yes to restore anyway", display.Plural(now.Links, "link")))
	}
	return nil
}

// lookupTimeout limits the requests for the facts in the question.
const lookupTimeout = 15 * time.Second

// countLinks reads the number of links from the metrics of a node. The API can only count them
// page by page.
func countLinks(ctx context.Context, f *remote.Flags, addr string) (links int, ok bool) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(addr, "/")+"/metrics", nil)
	if err != nil {
		return 0, false
	}
	if f.Token != "" {
		request.Header.Set("Authorization", "Bearer "+f.Token)
	}

	response, err := f.HTTPClient().Do(request)
	if err != nil {
		return 0, false
	}
	defer response.Body.Close()

	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if value, found := strings.CutPrefix(lines.Text(), "kgs_links "); found {
			n, err := strconv.ParseFloat(value, 64)
			return int(n), err == nil
		}
	}
	return 0, false
}
