package sim

import (
	"slices"
	"sync"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// issuedKeys are the keys of the default key space that leaders have handed out, see oracle.Rules.
type issuedKeys struct {
	mu     sync.Mutex
	grants []*pb.Grant
}

// by returns the cluster.Config.Issued of a process.
func (k *issuedKeys) by(p *process) func(string, *pb.Grant) {
	return func(space string, keys *pb.Grant) {
		if space == fsm.DefaultKeyspace && !p.isDead() { // what is left of a dead one reaches nobody
			k.mu.Lock()
			defer k.mu.Unlock()
			k.grants = append(k.grants, keys)
		}
	}
}

func (k *issuedKeys) all() []*pb.Grant {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.grants)
}
