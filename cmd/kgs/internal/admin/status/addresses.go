package status

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// A client uses whichever of its addresses answers. So the checks make sure that all of them lead
// to one cluster.

var errNotOneCluster = errors.New("the addresses do not lead to one cluster")

// notOneCluster returns errNotOneCluster with what each address has said.
func notOneCluster(findings []string) error {
	return fmt.Errorf("%w (%s): see 'kgs help cluster check'", errNotOneCluster, strings.Join(findings, "; "))
}

// noAnswer names an address at which no node answers. That alone fails no check, because the node
// may have been removed.
func noAnswer(addr string, err error) string {
	return addr + " does not answer: " + reasonAt(addr, err)
}

// reasonAt returns why a request to addr has failed, without repeating the address.
func reasonAt(addr string, err error) string {
	reason := strings.TrimPrefix(remote.Reason(err), client.ErrUnreachable.Error()+": ")
	return display.Printable(strings.TrimPrefix(reason, addr+": "))
}

// checkAddresses is compareAddresses for 'kgs status --check'. The remarks follow the table,
// because cron would mail them if they went to stderr.
func checkAddresses(ctx context.Context, s *remote.Session, f *remote.Flags, id string) error {
	out := s.Out.W
	if s.Out.JSON {
		out = s.Stderr
	}

	remarks, err := compareAddresses(ctx, f, id)
	for _, remark := range remarks {
		fmt.Fprintln(out, remark)
	}
	return err
}

// compareAddresses asks every address for its status. It returns a remark for each one that does
// not answer, and an error unless all others belong to the cluster with this id.
func compareAddresses(ctx context.Context, f *remote.Flags, id string) (remarks []string, err error) {
	if len(f.Addrs) == 1 {
		return nil, nil
	}

	ids := make([]string, len(f.Addrs))
	faults := make([]error, len(f.Addrs))
	var asked sync.WaitGroup
	for i, addr := range f.Addrs {
		asked.Go(func() { ids[i], faults[i] = clusterAt(ctx, f, addr) })
	}
	asked.Wait()

	var findings []string
	isOneCluster := true
	for i, addr := range f.Addrs {
		addr = settings.WithoutPassword(addr)
		switch fault := faults[i]; {
		case isRefusal(fault):
			findings = append(findings, addr+" does not name its cluster: "+reasonAt(addr, fault))
		case fault != nil:
			remarks = append(remarks, noAnswer(addr, fault))
			continue
		case ids[i] == "":
			findings = append(findings, addr+" is in no cluster yet")
		default:
			findings = append(findings, addr+" is in cluster "+ids[i])
		}
		isOneCluster = isOneCluster && ids[i] == id
	}

	if !isOneCluster {
		return remarks, notOneCluster(findings)
	}
	return remarks, ctx.Err()
}

// isRefusal reports whether a node seems to answer, but not to this client, as that of another
// cluster would: it wants another token or other TLS settings.
func isRefusal(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok {
		return remote.IsTLSMistake(err)
	}

	// A port with TLS answers a plain request with 400, before the node can add its name.
	isNode := refusal.Node != "" || refusal.Code != "" || refusal.Status == http.StatusBadRequest
	return isNode && refusal.Status < http.StatusInternalServerError
}

// clusterAt returns the id of the cluster at one address. It does not wait for a node to start.
func clusterAt(ctx context.Context, f *remote.Flags, addr string) (string, error) {
	c, err := client.New(client.Config{
		Addrs:    []string{addr},
		Token:    f.Token,
		TLS:      f.TLS,
		Timeout:  min(f.Timeout, checkProbeTimeout),
		FailFast: true,
	})
	if err != nil {
		return "", err
	}
	defer c.Close()

	status, err := c.ClusterStatus(ctx)
	return status.ClusterID, err
}
