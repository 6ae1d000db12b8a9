package swarm

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// keepReading reads from all nodes now and then, while faults may happen.
func (w *world) keepReading() {
	if w.isHostile {
		w.readEverywhere()
		w.after(2*w.plan.heartbeat, w.keepReading)
	}
}

func (w *world) readEverywhere() {
	for _, m := range w.up() {
		w.read(m.process)
	}
}

// readAtDeposed reads from the nodes that still believe that they lead, although another one has been elected.
func (w *world) readAtDeposed() {
	leader := w.leader()
	for _, m := range w.up() {
		if m != leader && m.process.watched.Leads() > 0 {
			w.count("reads at a deposed leader")
			w.read(m.process)
		}
	}
}

// read demands that a linearizable read finds the alias that was acknowledged last, or fails.
func (w *world) read(p *process) {
	// A founder that has lost its disk may have begun another cluster.
	alias := w.latestAlias
	if alias == "" || w.emptied != nil {
		return
	}

	call := func(ctx context.Context) error {
		succeeded := p.watched.BeginRead()
		_, _, err := p.node.Link(ctx, cluster.Linearizable, alias)
		if err == nil {
			succeeded()
		}
		return err
	}

	w.request(p, call, func(err error) {
		switch {
		case err == nil:
			w.count("reads")
		case errors.Is(err, fsm.ErrLinkNotFound):
			w.violate(freshRead, "%s does not find %s", p.node.ID(), alias)
		}
	})
}
