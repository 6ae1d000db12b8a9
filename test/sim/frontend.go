package sim

import (
	"context"
	"net"
	"net/http/httptest"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// slack is the time that a front end has to answer after the deadline that it
// was given.
const slack = time.Second

// send has the front end of a process answer the request. What it says after
// the death of its process nobody hears.
func (w *world) send(p *process, r wire.Request) wire.Answer {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	req := r.HTTP(ctx)
	done := make(chan *httptest.ResponseRecorder, 1)
	p.running.Add(1)
	if p.draining.Load() {
		p.running.Add(-1)
		return wire.Answer{Refused: true}
	}
	go func() {
		defer p.running.Add(-1)
		recorder := httptest.NewRecorder()
		front := p.http
		if r.Token != "" {
			front = p.guarded
		}
		front.ServeHTTP(recorder, req)
		done <- recorder
	}()
	late := time.NewTimer(r.Timeout + slack)
	defer late.Stop()
	select {
	case recorder := <-done:
		if p.isDead() {
			return wire.Answer{}
		}
		a := wire.Recorded(recorder)
		if fault := a.Fault(); fault != "" {
			w.violate("answers", "%s answered %s %s with %s", p.member.id, r.Method, r.Path, fault)
		}
		return a
	case <-p.dead:
		return wire.Answer{}
	case <-late.C:
		w.violate("deadlines", "%s did not answer %s %s within %s", p.member.id, r.Method, r.Path, r.Timeout+slack)
		return wire.Answer{}
	}
}

func (w *world) occasion(p *process, token string) wire.Occasion {
	return wire.Occasion{
		Token:       token != "",
		Recovered:   w.recoveries.Load() > 0,
		OldCommands: p.node.Machine().Version() < fsm.Version,
	}
}

// serving is what a front end does besides answering: it brings the visits to the log. Its
// requests come by ServeHTTP, so no connection ever does.
type serving struct {
	stop func() // and wait until the front end has ended
}

func (w *world) serve(p *process) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	w.takenDown.Go(func() {
		defer close(ended)
		if err := p.http.Serve(ctx, &quiet{closed: make(chan struct{})}); err != nil {
			w.violate("answers", "the front end of %s ended: %v", p.name, err)
		}
	})
	w.takenDown.Go(func() {
		<-p.dead
		cancel()
	})
	p.serving.stop = func() {
		cancel()
		<-ended
	}
}

// quiet is a net.Listener that nobody connects to.
type quiet struct {
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (q *quiet) Accept() (net.Conn, error) {
	<-q.closed
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (q *quiet) Close() error {
	q.once.Do(func() { close(q.closed) })
	return nil
}

// Addr implements net.Listener.
func (q *quiet) Addr() net.Addr { return &net.TCPAddr{} }
