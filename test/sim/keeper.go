package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// keeper stores certificates, as the nodes do that order them.
type keeper struct {
	w      *world
	random *rand.Rand
	holder uint64 // the last one that has asked for the lock of the certificates
}

func (k *keeper) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(k.random.IntN(int(8 * time.Second)))):
		}
		k.renewCertificate()
	}
}

// call runs a function on any node. The error of a node that has died meanwhile means nothing.
func (k *keeper) call(do func(context.Context, *process) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if alive := k.w.alive(); len(alive) > 0 {
		p := alive[k.random.IntN(len(alive))]
		if err := do(ctx, p); !p.isDead() {
			return err
		}
	}
	return fsm.ErrOutcomeUnknown
}

// renewCertificate takes the lock over. The new holder's certificate must reach every node, and the old holder must
// not replace it.
func (k *keeper) renewCertificate() {
	const name = "kgs.example"
	var set *fsm.CertificateSet
	read := func(ctx context.Context, p *process) (err error) {
		set, err = p.node.Certificates(ctx, cluster.Linearizable)
		return err
	}
	change := func(op *pb.ChangeCertificates) error {
		return k.call(func(ctx context.Context, p *process) error { return p.node.ChangeCertificates(ctx, op) })
	}
	put := func(holder uint64) error {
		row := &pb.Certificate{Name: name, Directory: "https://ca.example/", Chain: fmt.Append(nil, holder)}
		return change(&pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_Put{Put: row}})
	}
	if k.call(read) != nil {
		return
	}
	old := set.Lock.Holder
	k.holder++
	lock := &pb.ChangeCertificates_Lock{Lock: &pb.LockCertificates{Node: "any", Revision: set.Lock.Revision}}
	if change(&pb.ChangeCertificates{Holder: k.holder, Change: lock}) != nil || put(k.holder) != nil {
		return
	}
	if err := put(old); err == nil {
		k.w.violate("certificates", "holder %d has stored a certificate after %d took the lock", old, k.holder)
	} else if errors.Is(err, fsm.ErrCertificatesLocked) &&
		k.call(read) == nil &&
		string(set.Certificates[name].GetChain()) != fmt.Sprint(k.holder) {
		k.w.violate("certificates", "holder %d has stored a certificate, and a node has %v", k.holder, set.Certificates[name])
	}
}
