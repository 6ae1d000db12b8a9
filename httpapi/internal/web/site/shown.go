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

// MayServeDefault reports whether short URLs of the default domain may already use the host "name". If so, adding that
// host as a new domain would break these URLs. ServesDefault covers the hosts that are known to be in use;
// MayServeDefault is for all other hosts.
//
// With a base URL, the result is false, because all short URLs use the base URL's host. Without a base URL, a short URL
// gets its host from the request's Host header. Any host may then be in use, so the result is normally true.
//
// The exception is a cluster that somebody is only trying out. MayServeDefault assumes such a trial if no tokens are
// required (guarded is false), no trusted proxies are configured, and r arrived over the loopback interface. It then
// consults this process's record of the hosts that it has used in short URLs. The result is true if name is in the
// record, or if the record is incomplete, for example because links existed before the process started.
func (s *Site) MayServeDefault(r *http.Request, name string, guarded bool) bool {
	if s.baseURL != "" || s.servedAt(s.node.DomainSet(), name) != "" {
		return false
	}

	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	isTrial := !guarded && len(s.trusted) == 0 && (!isTCP || local.IP.IsLoopback())
	return !isTrial || s.shown.mayHave(name)
}
