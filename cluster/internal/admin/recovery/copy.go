package recovery

import (
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// DeclareCopy makes Recover give the node a new cluster id, which it returns. The copy and its
// original then refuse each other like any two clusters.
func (s *Stopped) DeclareCopy() (cluster string) {
	s.copy = identity.RandomID()
	return s.copy
}

// IsCopy reports whether this data directory is a copy of a running node's directory. IsCopy dials the node's
// address, and checks that the node there has the same disk id as this directory. If that node requires TLS, IsCopy
// can only check that its certificate has the same node id.
//
// IsCopy dials even if the directory is already marked as a copy, because the original node may have been lost
// since. The copy is then all that is left, and must not count as a copy: its recovery is a real disaster recovery,
// and needs the precautions that Recover skips for a copy.
func (s *Stopped) IsCopy() bool {
	id := s.dir.ID
	at := slices.IndexFunc(s.members.Servers, func(m raft.Server) bool { return string(m.ID) == s.node })
	if id == nil || at < 0 {
		return false
	}

	// The hello names no member, so that no release draws conclusions from it. It has the disk id, because a single
	// node that has closed its cluster port answers no stranger.
	visitor := Member{Dir: datadir.Config{Log: hclog.NewNullLogger()}, Network: s.settings.Network}
	port := visitor.port(identity.Hello{NodeID: "(recover)", DiskID: id.Name().Disk, Damaged: true}, nil)
	defer port.Close()

	addr := string(s.members.Servers[at].Address)
	h, _ := port.Probe(addr, port.DialTimeout())
	if h.Peer.NodeID == "" && h.PeerRefusal != nil { // it demands TLS
		return mux.CertifiedID(s.settings.Network, addr, port.DialTimeout()) == s.node
	}
	return h.Peer.DiskID == id.Name().Disk
}
