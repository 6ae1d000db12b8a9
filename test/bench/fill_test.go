package bench

import (
	"github.com/kgs-cluster/kgs/httpapi/client/load"
)

// fillLinks is how many links a round of batches creates. Each product starts empty and stores the
// same number, so every round has the same flushes and compactions. Whether a round of a few
// seconds meets one is a matter of luck, which can double its rate.
const fillLinks = 2_000_000

// fillConfig creates the links of one turn.
func fillConfig(connect connect, turns int) load.Config {
	return load.Config{Clients: 8, Count: int64(fillLinks / batchSize / turns), Connect: connect}
}

// fillKgs needs a cluster that is empty at its first turn.
func fillKgs(b *bench) (measure, error) {
	leader := b.leader()
	return func() (s sample, err error) {
		fill := func() { s, err = b.runToIdle(fillConfig(leader.Connect(createBatches(b)), b.turns), nil) }
		if profiling() && b.turns == 1 {
			b.profile("new/fill", b.kgs(), fill) // the cluster is gone after the rounds
		} else {
			fill()
		}
		return s, err
	}, nil
}

// onItsOwnCluster returns a cell that starts a cluster for each measurement.
func onItsOwnCluster(start starter) starter {
	return func(b *bench) (measure, error) {
		if b.isDisposable {
			return start(b)
		}
		o := options{seconds: b.duration.Seconds()}
		return func() (sample, error) { return o.onNewCluster(b.t, b.ctx, "", start), nil }, nil
	}
}

func fillPostgres(b *bench) (measure, error) {
	at, err := b.postgresTrio()
	empty := func() error {
		defer settle(withChildren(b.measured)...)
		return pgExec(b.ctx, at, `TRUNCATE links`, `CHECKPOINT`)
	}

	return func() (sample, error) {
		if err := empty(); err != nil {
			return nil, err
		}
		s, err := b.runToIdle(fillConfig(b.connectPostgres(at, pgWorker.createBatch), 1), b.checkpoint(at))
		if err != nil {
			return nil, err
		}
		return s, empty()
	}, err
}
