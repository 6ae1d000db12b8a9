package mux

import (
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// testNetwork makes connections.
type testNetwork interface {
	Dialer
	Listen(addr string) (net.Listener, error)
}

// tcp is the network of the operating system.
type tcp struct{}

func (tcp) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
func (tcp) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// start starts a Mux on a network. change may modify its configuration.
func start(t testing.TB, network testNetwork, addr string, change func(*Config)) *Mux {
	t.Helper()
	listener, err := network.Listen(addr)
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{
		Listener:  listener,
		Network:   network,
		Advertise: listener.Addr().String(),
		Self:      func() Identity { return Identity{ClusterID: "c", NodeID: "node-" + addr, DiskID: "disk-" + addr} },
		Check:     func(identity.Handshake) *identity.Refusal { return nil },
		Logger:    hclog.NewNullLogger(),
	}
	if change != nil {
		change(&cfg)
	}
	w := New(cfg)
	t.Cleanup(func() { w.Close() })
	return w
}

func TestWireKindsAndIdentities(t *testing.T) {
	check.Leaks(t)
	for name, network := range map[string]testNetwork{"tcp": tcp{}, "memory": memnet.New().Node("a")} {
		t.Run(name, func(t *testing.T) {
			server := start(t, network, "127.0.0.1:0", nil)
			client := start(t, network, "localhost:0", nil)
			addr := server.RaftLayer().Addr().String()

			conn, peer, err := client.Dial(RPC, addr, 5*time.Second)
			if err != nil || !reflect.DeepEqual(peer, server.cfg.Self()) {
				t.Fatalf("got %+v, %v; want %+v and no error", peer, err, server.cfg.Self())
			}
			got, from, err := server.AcceptRPC()
			if err != nil || !reflect.DeepEqual(from, client.cfg.Self()) {
				t.Fatalf("got %+v, %v; want %+v and no error", from, err, client.cfg.Self())
			}
			echo(t, conn, got)

			raftConn, err := client.RaftLayer().Dial(raft.ServerAddress(addr), 5*time.Second)
			if err != nil {
				t.Fatal(err)
			}
			raftGot, err := server.RaftLayer().Accept()
			if err != nil {
				t.Fatal(err)
			}
			echo(t, raftConn, raftGot)

			// Closing raft's layer closes raft's connections and no others.
			server.RaftLayer().Close()
			if _, err := raftConn.Read(make([]byte, 1)); err == nil {
				t.Fatal("raft connection survived its layer")
			}
			if _, err := server.RaftLayer().Accept(); !errors.Is(err, net.ErrClosed) {
				t.Fatalf("got %v, want ErrClosed", err)
			}
			echo(t, conn, got)

			server.Close()
			if _, err := conn.Read(make([]byte, 1)); err == nil {
				t.Fatal("rpc connection survived the Mux")
			}
			if _, _, err := server.AcceptRPC(); !errors.Is(err, net.ErrClosed) {
				t.Fatalf("got %v, want ErrClosed", err)
			}
		})
	}
}

func echo(t *testing.T, a, b net.Conn) {
	t.Helper()
	sent := make(chan error, 1)
	go func() {
		_, err := a.Write([]byte("ping"))
		sent <- err
	}()
	buf := make([]byte, 4)
	if _, err := io.ReadFull(b, buf); err != nil || string(buf) != "ping" {
		t.Fatalf(`got %q, %v; want "ping" and no error`, string(buf), err)
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
}

// Anyone at raft's port can append entries. Connections need a handshake, and TLS beyond loopback.
func TestWireRefusal(t *testing.T) {
	check.Leaks(t)
	reason := &identity.Refusal{Text: "another cluster"}
	refuse := func(c *Config) { c.Check = func(identity.Handshake) *identity.Refusal { return reason } }
	open := start(t, tcp{}, "127.0.0.1:0", nil)
	strict := start(t, tcp{}, "127.0.0.1:0", refuse)

	var refused *RefusedError
	_, _, err := open.Dial(RPC, strict.cfg.Advertise, 5*time.Second)
	if !errors.As(err, &refused) || !refused.ByPeer || refused.Reason != reason.Error() {
		t.Fatalf("got %#v; want refused.ByPeer = true, refused.Reason = %q and a *RefusedError",
			err, reason.Error())
	}
	_, _, err = strict.Dial(Raft, open.cfg.Advertise, 5*time.Second)
	if !errors.As(err, &refused) || refused.ByPeer || !errors.Is(err, reason) {
		t.Fatalf("got %#v; want refused.ByPeer = false, a *RefusedError and %+v", err, reason)
	}
	check.Until(t, 5*time.Second, func() (bool, string) {
		return len(open.slots) == 0, "the acceptor has dropped it too"
	})
	if len(open.queues[Raft]) != 0 {
		t.Fatalf("a connection that its dialer refused was accepted: len(open.queues[Raft]) = %d, want 0",
			len(open.queues[Raft]))
	}
}

func TestWireRefusalOfLongAndEmptyReasons(t *testing.T) {
	for _, reason := range []string{"", strings.Repeat("ä", maxHandshakeSize), "\xff"} {
		strict := start(t, tcp{}, "127.0.0.1:0", func(c *Config) {
			c.Check = func(identity.Handshake) *identity.Refusal { return &identity.Refusal{Text: reason} }
		})
		var refused *RefusedError
		_, _, err := strict.Dial(RPC, strict.cfg.Advertise, 5*time.Second)
		if !errors.As(err, &refused) || !refused.ByPeer || refused.Reason == "" {
			t.Fatalf("%q: got %#v; want refused.ByPeer = true, refused.Reason set and a *RefusedError",
				reason, err)
		}
	}
}

func TestWireGarbage(t *testing.T) {
	check.Leaks(t)
	w := start(t, tcp{}, "127.0.0.1:0", nil)
	for _, garbage := range []string{"SSH-2.0-OpenSSH\r\n", "KGS0R\x00\x00", "KGS1Z\x00\x00", "KGS1R\xff\xff", "KGS1K\x00\x02\xff\xff", strings.Repeat("\x00", 5000)} {
		conn, err := net.Dial("tcp", w.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(10 * time.Second))
		conn.Write([]byte(garbage))
		if n, err := conn.Read(make([]byte, 1)); n != 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%q: got %d bytes, %v; want 0 and not ErrDeadlineExceeded", garbage, n, err)
		}
		conn.Close()
	}
	if _, _, err := w.Dial(RPC, w.cfg.Advertise, 5*time.Second); err != nil {
		t.Fatal("no service after garbage:", err)
	}
}

func TestWireOversizedHelloIsNotWaitedFor(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		network := memnet.New().Node("a")
		w := start(t, network, "a", nil)
		conn, err := network.Dial("a", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		conn.Write([]byte("KGS1R\xff\xff"))
		if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(start) != 0 {
			t.Fatalf("got %v, %v; want an error and 0", err, time.Since(start))
		}
		w.Close()
	})
}

func TestWireSilentStrangersAreBounded(t *testing.T) {
	check.Leaks(t)
	w := start(t, tcp{}, "127.0.0.1:0", nil)
	var strangers []net.Conn
	for range maxHandshakes {
		conn, err := net.Dial("tcp", w.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		strangers = append(strangers, conn)
	}
	check.Until(t, 5*time.Second, func() (bool, string) {
		return len(w.slots) == maxHandshakes, "all handshakes under way"
	})
	conn, _, err := w.Dial(RPC, w.cfg.Advertise, 5*time.Second)
	if err != nil {
		t.Fatal("strangers keep a node out:", err)
	}
	conn.Close()
	if _, err := strangers[0].Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the oldest has not made room: got %v, want io.EOF", err)
	}
	w.Close() // must not wait for the strangers' deadlines
}

func TestWireDeadlinesAreCleared(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		w := start(t, memnet.New().Node("a"), "a", nil)
		conn, _, err := w.Dial(RPC, "a", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := w.AcceptRPC()
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour) // virtual
		echo(t, conn, got)
		echo(t, got, conn)
		w.Close()
	})
}

func TestWireUnacceptedConnectionsAreClosed(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		w := start(t, memnet.New().Node("a"), "a", nil)
		closed := make(chan bool, acceptQueue+1)
		for range acceptQueue + 1 {
			conn, _, err := w.Dial(RPC, "a", time.Second)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // the other side ends its handshake later, and too many unfinished ones close a connection too
			go func() {
				conn.SetDeadline(time.Now().Add(2 * handshakeTimeout))
				_, err := conn.Read(make([]byte, 1))
				closed <- errors.Is(err, io.EOF)
			}()
		}
		n := 0
		for range acceptQueue + 1 {
			if <-closed {
				n++
			}
		}
		if n != 1 {
			t.Fatalf("closed, of one beyond the queue: got %d; want 1", n)
		}
		w.Close()
	})
}
