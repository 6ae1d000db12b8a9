package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// contendForCertificates has random nodes take the lock of the certificates from each other, and write as its present
// or former holder. The replay of the log compares each answer and the table with the model.
func (w *world) contendForCertificates(stop <-chan struct{}) {
	random := rand.New(rand.NewPCG(w.plan.seed, 130))
	for holder := uint64(1); ; {
		select {
		case <-stop:
			return
		case <-time.After(time.Second):
		}
		alive := w.alive()
		if len(alive) == 0 {
			continue
		}
		node := alive[random.IntN(len(alive))].node
		op := &pb.ChangeCertificates{Holder: holder - random.Uint64N(2)}
		if random.IntN(3) == 0 {
			holder++
			op.Holder, op.Change = holder, &pb.ChangeCertificates_Lock{Lock: &pb.LockCertificates{Revision: node.Machine().Certificates().Lock.Revision}}
		} else {
			op.Change = &pb.ChangeCertificates_Put{Put: &pb.Certificate{Name: "s.example", Directory: "ca", RenewAt: random.Int64()}}
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_ = node.ChangeCertificates(ctx, op) // any outcome is right
		cancel()
	}
}
