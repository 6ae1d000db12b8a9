package site

import (
	"net/url"
	"strings"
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
	paths    map[weburl.Origin][]string
}

// pathsAt returns the path of each member at an origin, such as "/kgs" behind a proxy, or else "".
func (m *memberOrigins) pathsAt(target weburl.Origin) []string {
	if m.members == nil {
		return nil
	}

	revision := m.members.Revision()
	set := m.latest.Load()
	if set == nil || set.revision != revision {
		// After an error the store has failed or is closed, so this node is stopping.
		if nodes, err := m.members.Nodes(); err == nil {
			set = &originSet{revision, pathsOf(nodes)}
			m.latest.Store(set)
		}
	}

	if set == nil {
		return nil
	}
	return set.paths[target]
}

// pathsOf leaves out a node that has no valid HTTP address, because no target can name it.
func pathsOf(nodes []*pb.Node) map[weburl.Origin][]string {
	paths := map[weburl.Origin][]string{}
	for _, node := range nodes {
		address, err := url.Parse(node.Http)
		if err != nil {
			continue
		}
		if at, err := weburl.ParseAuthority(address.Host); err == nil {
			paths[at] = append(paths[at], strings.TrimRight(address.Path, "/"))
		}
	}
	return paths
}
