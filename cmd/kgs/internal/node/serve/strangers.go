package serve

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
)

// This file decides which callers need a token.
//
// With --auth local, callers on this machine are admins without a token. Only "strangers" need a token: callers on
// other machines, and callers behind a proxy. The node recognizes a proxy by its forwarding header. So if a proxy on
// this machine adds no such header, the proxy's callers look local, and become admins.
//
// To prevent that, the node refuses to start with --auth local if other flags, such as --base-url, show that
// strangers can reach it. The exception is a node whose stored state already requires a token from every caller. That
// node starts, because nobody can be an admin there without a token.

// access returns the value of --auth that applies. It is "" for the default, which requires tokens like "on", but
// does not make the cluster record that.
func (f *nodeFlags) access() string {
	if f.auth == "" && f.autoInit && f.signOfStrangers() == "" {
		return "local"
	}
	return f.auth
}

// requiresTokens reports whether the settings make all callers need a token.
func (f *nodeFlags) requiresTokens() bool { return f.access() == "" || f.access() == "on" }

// isHTTPExposed reports whether the HTTP address is in a network that --insecure does not vouch for.
func (f *nodeFlags) isHTTPExposed() bool { return !f.insecure && isExposed(f.httpAddr) }

// isLocalUnsafe reports whether strangers reach a node with --auth local.
func (f *nodeFlags) isLocalUnsafe() bool { return f.auth == "local" && f.signOfStrangers() != "" }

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

// checkAuth refuses an unsafe --auth local if the node will start without a state. If the node has a state,
// cluster.Open decides; see Config.OnlyWithTokens.
func (f *nodeFlags) checkAuth(c cluster.Config) error {
	if !f.isLocalUnsafe() {
		return nil
	}

	// A rejoin deletes the state, so the refusal must come first.
	if nodedir.HasNode(f.dataDir) && !f.wipeAndRejoin && !cluster.RejoinRequested(c) {
		return nil
	}
	return f.localRefusal() // not a permanentError: the volume with the state may not be mounted yet
}

// localRefusal returns the error for an unsafe --auth local.
func (f *nodeFlags) localRefusal() error {
	return fmt.Errorf("%s shows that other machines reach this node, and --auth local could mistake their callers for admins: "+
		"give your clients tokens, and set --auth on", f.signOfStrangers())
}
