package site

import (
	"net/url"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// Members is what this package needs of a *fsm.Machine.
type Members interface {
	Nodes() ([]*pb.Node, error)
	Revision() uint64 // changes after Nodes has changed
}

// memberOrigins knows the HTTP addresses of all members. Each new link needs them, so it reads the
// table of nodes only after a change.
type memberOrigins struct {
	members Members // nil: there are none
	latest  atomic.Pointer[originSet]
}

type originSet struct {
	revision uint64
	origins  map[weburl.Origin]bool
}

func (m *memberOrigins) has(target weburl.Origin) bool {
	if m.members == nil {
		return false
	}

	revision := m.members.Revision()
	set := m.latest.Load()
	if set == nil || set.revision != revision {
		nodes, err := m.members.Nodes()
		if err != nil { // the store has failed or is closed, so this node is stopping
			return set != nil && set.origins[target]
		}

		set = &originSet{revision, originsOf(nodes)}
		m.latest.Store(set)
	}
	return set.origins[target]
}

// originsOf leaves out a node that has no valid HTTP address, because no target can name it.
func originsOf(nodes []*pb.Node) map[weburl.Origin]bool {
	origins := map[weburl.Origin]bool{}
	for _, node := range nodes {
		address, err := url.Parse(node.Http)
		if err != nil {
			continue
		}
		if at, err := weburl.ParseAuthority(address.Host); err == nil {
			origins[at] = true
		}
	}
	return origins
}
