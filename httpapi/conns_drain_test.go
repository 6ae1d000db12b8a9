package httpapi

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// rawConn is a client that keeps its connection open, whatever the server says.
type rawConn struct {
	net.Conn
	read *bufio.Reader
}

func dial(t *testing.T, address string) rawConn {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(address, "http://"))
	check.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return rawConn{conn, bufio.NewReader(conn)}
}

// take sends POST /v1/keys and expects success. last reports whether the server wants to close the
// connection.
func (c rawConn) take(t *testing.T) (last bool) {
	t.Helper()
	c.askForKey(t)
	return c.awaitKey(t)
}

func (c rawConn) askForKey(t *testing.T) {
	t.Helper()
	if _, err := io.WriteString(c, "POST /v1/keys HTTP/1.1\r\nHost: kgs\r\n"+patiently+"\r\nContent-Length: 0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
}

func (c rawConn) awaitKey(t *testing.T) (last bool) {
	t.Helper()
	response, err := http.ReadResponse(c.read, nil)
	check.NoError(t, err)
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusCreated {
		t.Fatalf("got %s and the error %v, want 201", response.Status, err)
	}
	return response.Close
}

// If a client's connection is idle during a shutdown, its next request is answered and told that it was the
// last. New connections are accepted until leadership has been transferred.
func TestServeEndsOpenConnectionsWithAnAnswer(t *testing.T) {
	check.Leaks(t)
	handing, handed := make(chan struct{}), make(chan struct{})
	s := serverWith(t, Config{
		Service:      newNodeInRealTime(t),
		DrainTimeout: time.Minute,
		HandOver: func(context.Context) error {
			close(handing)
			<-handed
			return nil
		},
	})
	s.drain.Linger = time.Minute
	address, stop, refusing := serve(t, s)
	idle := dial(t, address)
	if idle.take(t) {
		t.Error("closed although the server goes on")
	}
	stopped := make(chan error, 1)
	go func() { stopped <- stop() }()
	<-handing
	send(t, s, "GET", "/readyz", "").wantStatus(503)
	if late := dial(t, address); late.take(t) {
		t.Error("closed before leadership is handed over")
	} else {
		late.Close()
	}
	close(handed)
	<-refusing
	if !idle.take(t) {
		t.Error("the client was not told that this was the last answer")
	}
	if _, err := idle.read.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("after the last answer: got %v, want EOF", err)
	}
	check.NoError(t, <-stopped)
}

// slowListener accepts late, as on a busy machine.
type slowListener struct{ *net.TCPListener }

func (l slowListener) Accept() (net.Conn, error) {
	time.Sleep(20 * time.Millisecond)
	return l.TCPListener.Accept()
}

// A client can connect and send its request before the server has accepted the connection.
func TestServeAnswersTheKernelsBacklog(t *testing.T) {
	t.Parallel()
	s := serverWith(t, Config{Service: newNodeInRealTime(t), DrainTimeout: time.Minute})
	s.drain.Linger = time.Minute
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check.NoError(t, err)
	clients := make([]rawConn, 5)
	for i := range clients {
		clients[i] = dial(t, listener.Addr().String())
		clients[i].askForKey(t)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- s.Serve(ctx, slowListener{listener}) }()
	for _, c := range clients {
		c.awaitKey(t)
		c.Close()
	}
	check.NoError(t, <-stopped)
}

// A connection that waits for room below the limit is answered too.
func TestServeAnswersAConnectionAboveTheLimit(t *testing.T) {
	t.Parallel()
	logged := make(chan string, 8)
	s := serverWith(t, Config{
		Service:      newNodeInRealTime(t),
		MaxConns:     1,
		DrainTimeout: time.Minute,
		Logger:       hclog.New(&hclog.LoggerOptions{Output: lines(logged)}),
	})
	s.drain.Linger = time.Minute
	address, stop, _ := serve(t, s)
	first, waiting := dial(t, address), dial(t, address)
	waiting.askForKey(t)
	check.Contains(t, <-logged, "new clients must wait")
	stopped := make(chan error, 1)
	go func() { stopped <- stop() }()
	waiting.awaitKey(t)
	first.Close()
	waiting.Close()
	check.NoError(t, <-stopped)
}

// An unused connection does not delay the shutdown.
func TestServeClosesSilentConnections(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		dial, stop := serveUntilStopped(t, s)
		unused, used := dial(), dial()
		defer unused.Close()
		defer used.Close()
		rawConn{used, bufio.NewReader(used)}.take(t)

		began := time.Now()
		stop()
		if time.Since(began) > 2*s.drain.Linger {
			t.Errorf("the shutdown took %v, want at most %v", time.Since(began), 2*s.drain.Linger)
		}
	})
}

func TestServeAnswersAWriteThatOutlastsTheLinger(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node, entered := newNode(t), make(chan struct{})
		s := newServer(t, node)
		node.hook = func(_ context.Context, method string) {
			if method == "TakeKeys" {
				close(entered)
				time.Sleep(2 * s.drain.Linger)
			}
		}
		dial, stop := serveUntilStopped(t, s)
		conn := dial()
		defer conn.Close()
		slow := rawConn{conn, bufio.NewReader(conn)}
		slow.askForKey(t)
		<-entered
		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(stop)
		slow.awaitKey(t)
	})
}

// A node that has failed does not wait for idle connections.
func TestServeOfAnUnfitNodeEndsAtOnce(t *testing.T) {
	t.Parallel()
	s := serverWith(t, Config{Service: newNodeInRealTime(t), HandOver: func(context.Context) error {
		return errors.New("unfit")
	}})
	s.drain.Linger = time.Hour
	s.config.DrainTimeout = time.Hour
	address, stop, _ := serve(t, s)
	idle := dial(t, address)
	idle.take(t)
	check.NoError(t, stop())
}
