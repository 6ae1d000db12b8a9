package sim

import (
	"slices"
	"sync"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// issuedKeys are the keys that leaders have handed out, see oracle.Rules.
type issuedKeys struct {
	mu       sync.Mutex
	handouts []oracle.Handout
}

// by returns the cluster.Config.Issued of a process.
func (k *issuedKeys) by(p *process) func(string, *pb.Grant) {
	return func(space string, keys *pb.Grant) {
		if p.isDead() { // what is left of it reaches nobody
			return
		}

		out := oracle.Handout{Keyspace: space, Node: p.member.id, Term: p.disk.Log.Term(), Keys: keys}
		k.mu.Lock()
		defer k.mu.Unlock()
		k.handouts = append(k.handouts, out)
	}
}

func (k *issuedKeys) all() []oracle.Handout {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.handouts)
}
