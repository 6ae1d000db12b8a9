package autotls

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// view is the state at one moment. All nodes draw the same conclusions from it.
type view struct {
	*fsm.CertificateSet
	domains   *fsm.DomainSet
	directory string   // the one that most nodes name; "" if ACME is off
	hosts     []string // of the base URLs
	kept      []string // hosts that a base URL has had, and may still have
}

func (m *Manager) view() view {
	v, votes := view{CertificateSet: m.state.Certificates(), domains: m.state.DomainSet()}, map[string]int{}
	for _, id := range slices.Sorted(maps.Keys(v.Clients)) {
		client := v.Clients[id]
		if id == keptID(client.Host) {
			v.kept = append(v.kept, client.Host)
			continue
		}

		votes[client.Directory]++
		if votes[client.Directory] > votes[v.directory] {
			v.directory = client.Directory
		}
		if !slices.Contains(v.hosts, client.Host) {
			v.hosts = append(v.hosts, client.Host)
		}
	}

	return v
}

// wants reports whether the cluster serves a host name.
func (v view) wants(name string) bool {
	return slices.Contains(v.hosts, name) ||
		slices.Contains(v.kept, name) ||
		name != fsm.DefaultDomain && v.domains.Get(name) != nil
}

// names returns the host names that the cluster serves.
func (v view) names() []string {
	names := slices.Clone(v.hosts)
	for name := range v.domains.Names() {
		if name != fsm.DefaultDomain && !slices.Contains(v.hosts, name) {
			names = append(names, name)
		}
	}
	for _, host := range v.kept {
		if !slices.Contains(names, host) {
			names = append(names, host)
		}
	}
	return names
}

// whyNever says why a CA will never certify a name, or returns "".
func whyNever(name, directory string) string {
	if certmagic.SubjectIsIP(name) || name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return "IP addresses and localhost get no certificates: use a host name in the DNS"
	}
	if !strings.Contains(name, ".") || !certmagic.SubjectQualifiesForPublicCert(name) {
		if u, err := url.Parse(directory); err == nil && strings.HasSuffix(u.Hostname(), ".letsencrypt.org") {
			return "Let's Encrypt certifies only public names: use one, or name your own CA with --acme-directory"
		}
	}
	return ""
}

// job is something that the holder of the lock does for one name.
type job int

const (
	rest job = iota
	remove
	order
	askRenewal // ask the CA whether it wants an early renewal
)

// next returns the most urgent job.
func (v view) next(now time.Time) (_ job, name string) {
	for name := range v.Certificates {
		if !v.wants(name) {
			return remove, name
		}
	}

	var due []string
	for _, wanted := range v.names() {
		switch row := v.Certificates[wanted]; {
		case whyNever(wanted, v.directory) != "":
		case v.isDue(row, now):
			due = append(due, wanted)
		case row.Issuer == v.directory && row.Failure == nil && hasCome(row.CheckAt, now):
			name = wanted
		}
	}

	switch {
	case len(due) > 0:
		return order, slices.MinFunc(due, v.byUrgency)
	case name != "":
		return askRenewal, name
	}
	return rest, ""
}

// isDue reports whether a name needs an order now. row may be nil.
func (v view) isDue(row *pb.Certificate, now time.Time) bool {
	switch {
	case row.GetDirectory() != v.directory:
		return true
	case row.Failure != nil:
		return hasCome(row.Failure.RetryAt, now)
	}
	return row.Issuer != v.directory || now.UnixMilli() >= row.RenewAt
}

// byUrgency puts the hosts of the base URLs first, then renewals, and names that keep failing last.
func (v view) byUrgency(a, b string) int {
	rank := func(name string) []int64 {
		row := v.Certificates[name]
		if slices.Contains(v.hosts, name) {
			return nil
		}
		return []int64{int64(row.GetFailure().GetCount()), cmp.Or(row.GetExpiresAt(), 1<<62)}
	}
	return cmp.Or(slices.Compare(rank(a), rank(b)), cmp.Compare(a, b))
}

// longestWait limits the time until the next retry.
const longestWait = 7 * 24 * time.Hour

// hasCome reports whether a wait is over. One that is longer than any real wait stems from a
// wrong clock.
func hasCome(at int64, now time.Time) bool {
	left := time.UnixMilli(at).Sub(now)
	return left <= 0 || left > longestWait+time.Hour
}
