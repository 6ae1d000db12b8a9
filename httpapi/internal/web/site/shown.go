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

// MayServeDefault reports whether people may already have short URLs on the given host that lead to links of the
// default domain. Adding the host as a new domain would break these URLs. For hosts that are known to be in use, see
// ServesDefault.
//
//   - With a base URL, the result is false, because all short URLs use the base URL's host. It is also false if the
//     host already belongs to another domain (see servedAt).
//   - Otherwise the result is normally true. Short URLs take their host from each request's Host header, so any host
//     may be in use.
//   - If somebody is only trying kgs out, MayServeDefault consults the list of hosts that this process has put into
//     short URLs. The result is true if the host is on the list, or if the list is incomplete, for example because
//     links existed before the process started.
//
// A cluster counts as such a trial if it requires no tokens (guarded is false), has no trusted proxies, and received r
// over the loopback interface.
func (s *Site) MayServeDefault(r *http.Request, name string, guarded bool) bool {
	if s.baseURL != "" || s.servedAt(s.node.DomainSet(), name) != "" {
		return false
	}

	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	isTrial := !guarded && len(s.trusted) == 0 && (!isTCP || local.IP.IsLoopback())
	return !isTrial || s.shown.mayHave(name)
}
