package serve

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
)

// This file makes the operator choose --auth for a node that serves strangers: callers on other machines, or
// behind a proxy.
//
// If --auth is unset, strangers need a token, and callers on this machine do not. That default is bad for a node
// that is meant for strangers. The node would pass its health checks but refuse all its callers. Or, behind a
// local proxy that adds no header, it would mistake strangers for local callers and admit them all. So such a
// node starts only if --auth is set, or if its stored state already requires tokens.

// isHTTPExposed reports whether the HTTP address is in a network that --insecure does not vouch for.
func (f *nodeFlags) isHTTPExposed() bool { return !f.insecure && isExposed(f.httpAddr) }

// lacksAuth reports whether strangers reach the node, and nobody has said what they may do.
func (f *nodeFlags) lacksAuth() bool { return f.auth == "" && f.signOfStrangers() != "" }

// signOfStrangers returns a flag that shows that strangers reach the node, or "".
func (f *nodeFlags) signOfStrangers() string {
	switch {
	case isExposed(f.httpAddr):
		return "--http-addr"
	case isRemoteURL(f.baseURL):
		return "--base-url"
	case isRemoteURL(f.advertisedURL()):
		return "--http-advertise"
	case len(f.limits.trustedProxies) > 0:
		return "--trusted-proxies"
	}
	return ""
}

// isRemoteURL reports whether other machines may be able to use a URL.
func isRemoteURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}

	host := strings.ToLower(u.Hostname())
	return !isLoopback(host) && !strings.HasSuffix(host, ".localhost")
}

// checkAuth refuses a node that lacks --auth and will start without a state. If the node has a state,
// cluster.Open decides; see Config.OnlyWithTokens.
func (f *nodeFlags) checkAuth(c cluster.Config) error {
	if !f.lacksAuth() {
		return nil
	}

	// A rejoin deletes the state, so the refusal must come first.
	if nodedir.HasNode(f.dataDir) && !f.wipeAndRejoin && !cluster.RejoinRequested(c) {
		return nil
	}
	return f.missingAuth() // not a permanentError: the volume with the state may not be mounted yet
}

// missingAuth returns the refusal for a node that lacks --auth.
func (f *nodeFlags) missingAuth() error {
	return fmt.Errorf("%s shows that other machines reach this node, so set --auth: "+
		"with on, clients need tokens; with off, everybody who reaches the node is an admin", f.signOfStrangers())
}
