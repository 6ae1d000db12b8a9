package rpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

const (
	mEcho Method = iota + 1
	mFail
	mHang
	mHuge
)

// errTest is the only error that the tests encode.
var errTest = errors.New("test")

func encodeTest(err error) []byte { return []byte(err.Error()) }

func decodeTest(payload []byte) error { return fmt.Errorf("%w: %s", errTest, payload) }

// pair is a client and a server connected by wires on a network.
type pair struct {
	client *Client
	server *Server
	wire   *mux.Mux
	addr   string
	hung   chan struct{} // receives a value whenever mHang starts
	dials  atomic.Int64
}

func newPair(t testing.TB, network muxtest.Network, addr string) *pair {
	p := &pair{hung: make(chan struct{}, 10_000)}
	p.wire = muxtest.Start(t, network, addr)
	p.addr = p.wire.RaftLayer().Addr().String()
	p.server = NewServer(p.wire.AcceptRPC, map[Method]Handler{
		mEcho: func(_ context.Context, _ mux.Identity, payload []byte) ([]byte, error) { return payload, nil },
		mFail: func(_ context.Context, from mux.Identity, _ []byte) ([]byte, error) {
			return nil, fmt.Errorf("dear %s: %w", from.NodeID, errTest)
		},
		mHang: func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			p.hung <- struct{}{}
			<-ctx.Done()
			return nil, ctx.Err()
		},
		mHuge: func(context.Context, mux.Identity, []byte) ([]byte, error) { return make([]byte, maxFrame), nil },
	}, encodeTest, hclog.NewNullLogger())
	p.client = NewClient(func(ctx context.Context, addr string) (net.Conn, error) {
		p.dials.Add(1)
		conn, _, err := p.wire.Dial(mux.RPC, addr, dialTimeout)
		return conn, err
	}, decodeTest)
	t.Cleanup(p.close)
	return p
}

func (p *pair) close() {
	p.client.Close()
	p.server.Close()
	p.wire.Close()
}

func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

func TestRPCConcurrentCalls(t *testing.T) {
	check.Leaks(t)
	p := newPair(t, muxtest.TCP{}, "127.0.0.1:0")
	ctx := within(t, 30*time.Second)
	var wg sync.WaitGroup
	for i := range 1000 {
		wg.Go(func() {
			payload := []byte(strings.Repeat(fmt.Sprintf("call %d ", i), i%50*i%1000))
			got, err := p.client.Call(ctx, p.addr, mEcho, payload)
			if err != nil || !bytes.Equal(got, payload) {
				t.Errorf("%d: got %d bytes, %v; want the payload's %d bytes and no error",
					i, len(got), err, len(payload))
			}
		})
	}
	wg.Wait()
	if n := p.dials.Load(); n != 1 {
		t.Fatalf("dials: got %d, want 1", n)
	}
	conn, _, _ := p.client.lookup(p.addr)
	conn.mu.Lock()
	defer conn.mu.Unlock()
	if len(conn.pending) != 0 || conn.asked.Load() != 0 {
		t.Fatalf("calls left behind: got %d, %d; want 0 and 0",
			len(conn.pending), conn.asked.Load())
	}
}

func TestHangUpSparesAWaitingCall(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p := newPair(t, memnet.New().Node("a"), "a")
		check.Must(p.client.Call(t.Context(), p.addr, mEcho, nil))
		p.client.HangUp(p.addr)
		check.False(t, p.client.IsConnected(p.addr), "the idle connection is open")

		go p.client.Call(t.Context(), p.addr, mHang, nil)
		<-p.hung
		p.client.HangUp(p.addr)
		check.True(t, p.client.IsConnected(p.addr), "the connection of the call is open")
		check.Equal(t, p.dials.Load(), 2)
	})
}

func TestRPCErrorsOfHandlers(t *testing.T) {
	check.Leaks(t)
	p := newPair(t, muxtest.TCP{}, "127.0.0.1:0")
	ctx := within(t, 30*time.Second)
	_, err := p.client.Call(ctx, p.addr, mFail, nil)
	if want := "dear 127.0.0.1:0"; !errors.Is(err, errTest) ||
		errors.Is(err, ErrNoAnswer) ||
		errors.Is(err, ErrNotSent) ||
		!strings.Contains(err.Error(), want) {
		t.Fatalf("got %#v; want errTest, not ErrNoAnswer and not ErrNotSent with %q", err, want)
	}
	for _, m := range []Method{mHuge, 99} {
		if _, err := p.client.Call(ctx, p.addr, m, nil); !errors.Is(err, errTest) || errors.Is(err, ErrNoAnswer) {
			t.Fatalf("method %d: got %v, want errTest and not ErrNoAnswer", m, err)
		}
	}
	if _, err := p.client.Call(ctx, p.addr, mEcho, make([]byte, maxFrame)); !errors.Is(err, ErrNotSent) ||
		!errors.Is(err, errFrameTooLong) {
		t.Fatalf("got %v, want ErrNotSent and errFrameTooLong", err)
	}
	big := make([]byte, maxFrame-frameHeader)
	if got, err := p.client.Call(ctx, p.addr, mEcho, big); err != nil || len(got) != len(big) {
		t.Fatalf("got %d, %v; want %d and no error", len(got), err, len(big))
	}
	if n := p.dials.Load(); n != 1 {
		t.Fatalf("an error cost the connection; dials: got %d, want 1", n)
	}
}

func TestRPCConnectionLost(t *testing.T) {
	check.Leaks(t)
	p := newPair(t, muxtest.TCP{}, "127.0.0.1:0")
	ctx := within(t, 30*time.Second)
	failed := make(chan error, 1)
	go func() {
		_, err := p.client.Call(ctx, p.addr, mHang, nil)
		failed <- err
	}()
	<-p.hung
	conn, _, _ := p.client.lookup(p.addr)
	conn.conn.Close()
	if err := <-failed; !errors.Is(err, ErrNoAnswer) || errors.Is(err, ErrNotSent) {
		t.Fatalf("got %v, want ErrNoAnswer and not ErrNotSent", err)
	}
	check.AwaitTrue(t, "a new connection", func() bool {
		_, err := p.client.Call(ctx, p.addr, mEcho, nil)
		return err == nil
	})
}

func TestRPCDialFailureAndBackoff(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var dials int
		refused := errors.New("connection refused")
		c := NewClient(func(context.Context, string) (net.Conn, error) {
			dials++
			return nil, refused
		}, decodeTest)
		defer c.Close()
		for range 100 {
			if _, err := c.Call(t.Context(), "x", mEcho, nil); !errors.Is(err, ErrNotSent) ||
				!errors.Is(err, refused) ||
				errors.Is(err, ErrNoAnswer) {
				t.Fatalf("got %v; want ErrNotSent, %v and not ErrNoAnswer", err, refused)
			}
		}
		if dials != 1 {
			t.Fatalf("a dial per call: got %d, want 1", dials)
		}
		<-time.After(minBackoff)
		c.Call(t.Context(), "x", mEcho, nil)
		if dials != 2 {
			t.Fatalf("no dial after the backoff: got %d, want 2", dials)
		}
	})
}

func TestRPCCancelledCallDoesNotEndTheSharedDial(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		c := NewClient(func(context.Context, string) (net.Conn, error) {
			<-time.After(time.Second)
			return near, nil
		}, decodeTest)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if _, err := c.Call(ctx, "x", mEcho, nil); !errors.Is(err, ErrNotSent) ||
			!errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want ErrNotSent and context.DeadlineExceeded", err)
		}
		<-time.After(time.Second)
		if conn, _, err := c.lookup("x"); conn == nil {
			t.Fatal("the dial was given up:", err)
		}
	})
}

func TestRPCDeadlineTravels(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p := newPair(t, memnet.New().Node("a"), "a")
		var left time.Duration
		p.server.handlers[mEcho] = func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			deadline, _ := ctx.Deadline()
			left = time.Until(deadline)
			return nil, nil
		}
		if _, err := p.client.Call(within(t, 1234*time.Millisecond), "a", mEcho, nil); err != nil || left != 1234*time.Millisecond {
			t.Fatalf("got %v, %v; want %v and no error", left, err, 1234*time.Millisecond)
		}
		if _, err := p.client.Call(t.Context(), "a", mEcho, nil); err != nil || left != maxTimeout {
			t.Fatalf("got %v, %v; want %v and no error", left, err, maxTimeout)
		}
		p.close()
	})
}

func TestRPCLateAnswerIsDropped(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p := newPair(t, memnet.New().Node("a"), "a")
		p.server.handlers[mHang] = func(context.Context, mux.Identity, []byte) ([]byte, error) {
			<-time.After(2 * time.Second)
			return []byte("late"), nil
		}
		if _, err := p.client.Call(within(t, time.Second), "a", mHang, nil); !errors.Is(err, ErrNoAnswer) {
			t.Fatalf("got %v, want ErrNoAnswer", err)
		}
		conn, _, _ := p.client.lookup("a")
		conn.mu.Lock()
		left := len(conn.pending)
		conn.mu.Unlock()
		if left != 0 {
			t.Fatalf("the call is remembered: got %d, want 0", left)
		}
		<-time.After(5 * time.Second)
		if got, err := p.client.Call(within(t, time.Second), "a", mEcho, []byte("new")); err != nil || string(got) != "new" {
			t.Fatalf(`got %q, %v; want "new" and no error`, string(got), err)
		}
		if n := p.dials.Load(); n != 1 {
			t.Fatalf("the connection was given up; dials: got %d, want 1", n)
		}
		p.close()
	})
}

func TestRPCHalfOpenConnectionIsClosed(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var dials int
		var fars []net.Conn
		c := NewClient(func(context.Context, string) (net.Conn, error) {
			dials++
			near, far := net.Pipe()
			fars = append(fars, far)
			go io.Copy(io.Discard, far) // reads everything, answers nothing
			return near, nil
		}, decodeTest)
		defer c.Close()
		for start := time.Now(); time.Since(start) < maxSilence; {
			if dials > 1 {
				t.Fatalf("given up before its time: got %d, want at most 1", dials)
			}
			if _, err := c.Call(within(t, 50*time.Millisecond), "x", mEcho, nil); !errors.Is(err, ErrNoAnswer) {
				t.Fatalf("got %v, want ErrNoAnswer", err)
			}
		}
		c.Call(within(t, time.Second), "x", mEcho, nil)
		synctest.Wait()
		<-time.After(maxBackoff)
		c.Call(within(t, time.Second), "x", mEcho, nil)
		if dials != 2 {
			t.Fatalf("dials: got %d, want 2", dials)
		}
		for _, far := range fars {
			far.Close()
		}
	})
}

func TestRPCIdleConnectionIsNotTakenForHalfOpen(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p := newPair(t, memnet.New().Node("a"), "a")
		for range 3 {
			if _, err := p.client.Call(within(t, time.Second), "a", mEcho, nil); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Minute)
			p.client.Call(within(t, 100*time.Millisecond), "a", mHang, nil)
		}
		if n := p.dials.Load(); n != 1 {
			t.Fatalf("dials: got %d, want 1", n)
		}
		p.close()
	})
}

func TestRPCGarbage(t *testing.T) {
	check.Leaks(t)
	p := newPair(t, muxtest.TCP{}, "127.0.0.1:0")
	head := func(length uint32) []byte {
		return append(binary.BigEndian.AppendUint32(nil, length), make([]byte, 20)...)
	}
	for _, garbage := range [][]byte{head(maxFrame + 1), head(3), head(9), head(12), bytes.Repeat([]byte{0xff}, 100)} {
		conn, _, err := p.wire.Dial(mux.RPC, p.addr, 5*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(10 * time.Second))
		conn.Write(garbage)
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%x: got %v, want an error other than ErrDeadlineExceeded", garbage[:4], err)
		}
		conn.Close()
	}
	if _, err := p.client.Call(within(t, 10*time.Second), p.addr, mEcho, nil); err != nil {
		t.Fatal(err)
	}
}

func TestRPCCloseWithPendingCalls(t *testing.T) {
	for _, side := range []string{"client", "server", "wire"} {
		t.Run(side, func(t *testing.T) {
			check.Leaks(t)
			p := newPair(t, muxtest.TCP{}, "127.0.0.1:0")
			const calls = maxHandlers + 100 // more than the server handles at once
			failed := make(chan error, calls)
			for range calls {
				go func() {
					_, err := p.client.Call(within(t, time.Minute), p.addr, mHang, nil)
					failed <- err
				}()
			}
			for range maxHandlers {
				<-p.hung
			}
			if len(p.hung) != 0 {
				t.Fatalf("more handlers than allowed: len(p.hung) = %d, want 0", len(p.hung))
			}
			map[string]func(){"client": func() { p.client.Close() }, "server": func() { p.server.Close() }, "wire": func() { p.wire.Close() }}[side]()
			for range calls {
				if err := <-failed; !errors.Is(err, ErrNoAnswer) && !errors.Is(err, ErrNotSent) {
					t.Fatalf("got %v, want ErrNoAnswer or ErrNotSent", err)
				}
			}
			if _, err := p.client.Call(within(t, time.Second), p.addr, mEcho, nil); !errors.Is(err, ErrNotSent) && !errors.Is(err, ErrNoAnswer) {
				t.Fatalf("got %v, want ErrNotSent or ErrNoAnswer", err)
			}
		})
	}
}

func TestRPCServerCloseWaitsForHandlers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p := newPair(t, memnet.New().Node("a"), "a")
		ended := false
		p.server.handlers[mHang] = func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			p.hung <- struct{}{}
			<-ctx.Done()
			<-time.After(time.Second) // cleanup
			ended = true
			return nil, ctx.Err()
		}
		go p.client.Call(within(t, time.Minute), "a", mHang, nil)
		<-p.hung
		p.server.Close()
		if !ended {
			t.Fatal("a handler outlives the server")
		}
		p.close()
	})
}

func TestAHandlerLearnsThatItsCallerIsGone(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p, handling := newPair(t, memnet.New().Node("a"), "a"), make(chan context.Context)
		p.server.handlers[mHang] = func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			handling <- ctx
			<-ctx.Done()
			return nil, ctx.Err()
		}
		go p.client.Call(within(t, time.Minute), "a", mHang, nil)
		ctx := <-handling
		p.client.Close()
		<-ctx.Done()
		if context.Cause(ctx) != ErrCallerGone {
			t.Errorf("got %v, want ErrCallerGone", context.Cause(ctx))
		}
	})
}
