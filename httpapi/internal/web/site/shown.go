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

// mayHave is true for all names once the limit is reached.
func (h *shownHosts) mayHave(name string) bool {
	_, has := h.names.Load(name)
	return has || h.count.Load() >= maxShownHosts
}

// MayServeDefault reports whether short URLs of the default domain may have been handed out under a host
// that ServesDefault does not know.
//
// Without a base URL, each client gets short URLs under the host that it has used, at any node. So any host
// may be in use. The exception is a cluster that somebody tries out: it needs no tokens (guarded is false),
// expects no proxy, and r has arrived over the loopback interface. There only the hosts count that this
// process has sent.
func (s *Site) MayServeDefault(r *http.Request, name string, guarded bool) bool {
	if s.baseURL != "" || s.servedAt(s.node.DomainSet(), name) != "" {
		return false
	}

	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	isTrial := !guarded && len(s.trusted) == 0 && (!isTCP || local.IP.IsLoopback())
	return !isTrial || s.shown.mayHave(name)
}
