package autotls

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// keptID returns the id of a fake node that keeps the cluster from dropping the certificate of host.
//
// After the base URL moves to a new host, the former host still needs its certificate, because short links with that
// host may have been printed. The cluster stores one row of ACME settings for each node, and keeps the certificates of
// the hosts in these rows. So the former host gets a row of its own, under the id "~" + host, which no real node can
// have. Older releases know nothing of former hosts, but they take the row for a node's, and keep the certificate too.
//
// The fake row must not change which CA an older release uses. Such a release goes through the rows in the order of
// their ids, and picks the CA that most rows name; in a tie, the CA that reached the count first wins. So the fake row
// names "~" + host as its CA (the field Directory). No other row names that CA, and because "~" sorts last, it loses a
// tie with a real node's CA.
func keptID(host string) string { return "~" + host }

func (m *Manager) putSettings(ctx context.Context, row *pb.CertificateClient) error {
	return m.change(ctx, writeTimeout, &pb.ChangeCertificates{Change: &pb.ChangeCertificates_Client{Client: row}})
}

// replaceSettings stores or deletes the settings of a node. It first keeps their former host,
// if that has a certificate.
func (m *Manager) replaceSettings(ctx context.Context, row *pb.CertificateClient) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()

	set, err := m.node.Certificates(ctx, cluster.Linearizable) // a node that has just started lags
	if err != nil {
		return err
	}

	if host := set.Clients[row.Node].GetHost(); host != row.Host && len(set.Certificates[host].GetChain()) > 0 {
		if err := m.putSettings(ctx, &pb.CertificateClient{
			Node:      keptID(host),
			Directory: keptID(host),
			Host:      host,
		}); err != nil {
			return err
		}
		if row.Host != "" {
			m.cfg.Log.Info("the base URL has a new host; the old one keeps its certificate until 'kgs domains forget "+host+"'", "new", row.Host)
		}
	}

	return m.putSettings(ctx, row)
}

// FormerHosts returns the certificates of the hosts that the base URL has had.
func (m *Manager) FormerHosts() (all []client.Certificate) {
	v := m.reported()
	for _, host := range v.kept {
		if v.directory != "" && host != v.hosts[0] && v.domains.Get(host) == nil {
			all = append(all, *m.status(v, host, time.Now()))
		}
	}
	return all
}

// DeleteFormerHost makes the cluster delete the certificate of one of the FormerHosts.
func (m *Manager) DeleteFormerHost(ctx context.Context, host string) error {
	if slices.Contains(m.view().hosts, host) {
		return fmt.Errorf("%w: a node still has %s in its --base-url; change that, or remove the node", fsm.ErrDomainInUse, host)
	}
	return m.putSettings(ctx, &pb.CertificateClient{Node: keptID(host)})
}
