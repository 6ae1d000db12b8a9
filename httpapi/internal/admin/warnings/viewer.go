package warnings

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// source is the route at which a token could find the facts of a warning. A token sees a warning
// only if it may read them there, so the list tells nobody a secret.
type source int

const (
	inStatus    source = iota // GET /v1/cluster
	inMetrics                 // GET /metrics
	inKeyspaces               // GET /v1/keyspaces
	inDomains                 // GET /v1/domains
)

// Viewer describes the token of a request.
type Viewer struct {
	fsm.Bearer
	Admin bool // also if the request needs no token
}

// SeesMetrics reports whether the token may read the metrics of the nodes.
func (v Viewer) SeesMetrics() bool { return v.Domain == "" && !v.Keyspaces.IsLimited() }

func (l List) shows(w warning, v Viewer) bool {
	switch w.source {
	case inStatus:
		return true
	case inKeyspaces:
		return v.MaySee(w.Keyspace, slices.Contains(l.redeemable, w.Keyspace))
	case inDomains:
		return v.MayUseLinks() && (v.Domain == "" || v.Domain == w.domain)
	}
	return v.SeesMetrics()
}

// For returns the warnings that a token may see. The result is never nil.
func (l List) For(v Viewer) []client.Warning {
	visible := []client.Warning{}
	for _, w := range l.warnings {
		if l.shows(w, v) {
			visible = append(visible, w.complete(v.Admin && v.SeesMetrics()))
		}
	}
	return visible
}
