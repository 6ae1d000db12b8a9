package site

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
)

// maxShownHosts limits shownHosts, because clients choose the hosts.
const maxShownHosts = 100

// shownHosts are the hosts of the default domain's short URLs that this process has sent. It is safe for
// concurrent use.
type shownHosts struct {
	names sync.Map
	count atomic.Int32

	isPartial bool // an earlier process may have sent others
}

func (h *shownHosts) add(authority string) {
	name := hostName(authority)
	if h.mayHave(name) {
		return
	}
	if _, had := h.names.LoadOrStore(strings.Clone(name), nil); !had {
		h.count.Add(1)
	}
}

// mayHave is true for all names if the list is partial, or has reached its limit.
func (h *shownHosts) mayHave(name string) bool {
	_, has := h.names.Load(name)
	return has || h.isPartial || h.count.Load() >= maxShownHosts
}

// MayServeDefault reports whether the host in the parameter name may already appear in short URLs of the default
// domain. If so, adding that host as a new domain would break these URLs. Callers use ServesDefault for the hosts that
// are known to be in use, and MayServeDefault for all other hosts.
//
// With a base URL, the result is false, because all short URLs use the base URL's host. Without a base URL, a short URL
// gets its host from the request's Host header. Any host may then be in use, so the result is normally true.
//
// The exception is a trial cluster: it needs no tokens (guarded is false), it has no trusted proxies, and r arrived
// over the loopback interface. For a trial cluster, the result is true only if this process has sent a short URL with
// that host, or if its record of such hosts is incomplete, for example because links existed before the process
// started.
func (s *Site) MayServeDefault(r *http.Request, name string, guarded bool) bool {
	if s.baseURL != "" || s.servedAt(s.node.DomainSet(), name) != "" {
		return false
	}

	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	isTrial := !guarded && len(s.trusted) == 0 && (!isTCP || local.IP.IsLoopback())
	return !isTrial || s.shown.mayHave(name)
}
