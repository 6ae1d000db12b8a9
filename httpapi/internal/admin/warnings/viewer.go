package warnings

import "github.com/kgs-cluster/kgs/httpapi/client"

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
	Admin    bool
	Domain   string // the only domain that it may use; "": all
	Keyspace string // the only key space that it may use; "": all
	Checkout bool   // it may only verify, redeem and undo
}

// SeesMetrics reports whether the token may read the metrics of the nodes.
func (v Viewer) SeesMetrics() bool { return v.Domain == "" && v.Keyspace == "" }

func (v Viewer) sees(w warning) bool {
	switch w.source {
	case inStatus:
		return true
	case inKeyspaces:
		return !v.Checkout && (v.Keyspace == "" || v.Keyspace == w.Keyspace)
	case inDomains:
		return v.Keyspace == "" && (v.Domain == "" || v.Domain == w.domain)
	}
	return v.SeesMetrics()
}

// For returns the warnings that a token may see. The result is never nil.
func (l List) For(v Viewer) []client.Warning {
	visible := []client.Warning{}
	for _, w := range l.warnings {
		if !v.sees(w) {
			continue
		}
		if v.Admin && v.SeesMetrics() && w.cause != "" {
			w.Message += " (" + w.cause + ")"
		}
		visible = append(visible, w.Warning)
	}
	return visible
}
