package chaos

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/http/httptrace"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

func TestAShutdownExplainsOnlyResetsOfTheBacklog(t *testing.T) {
	closes := func(l net.Listener) { l.Close() }
	resets := func(l net.Listener) {
		conn := acceptRequest(l)
		conn.SetLinger(0)
		conn.Close()
	}
	drops := func(l net.Listener) {
		conn := acceptRequest(l)
		l.Close()
		conn.Close()
	}
	breaksOff := func(l net.Listener) {
		conn := acceptRequest(l)
		l.Close()
		conn.Write([]byte("HTTP/1.1 200 OK\r\n"))
		conn.SetLinger(0)
		conn.Close()
	}

	for _, c := range []struct {
		name         string
		node         func(net.Listener)
		anotherStops bool
		began, ended int64 // ms after SIGTERM
		troubles     int
	}{
		{"the listener closes", closes, false, 10, 20, 0},
		{"sent just before SIGTERM", closes, false, -10, 20, 0},
		{"reset before SIGTERM", closes, false, -20, -10, 1},
		{"sent after the shutdown", closes, false, 2010, 2020, 1},
		{"left waiting in the backlog", closes, false, 10, 1010, 1},
		{"another node stops", closes, true, 10, 20, 1},
		{"reset by a node that still listens", resets, false, 10, 20, 1},
		{"read and not answered", drops, false, 10, 20, 1},
		{"reset during the answer", breaksOff, false, 10, 20, 1},
	} {
		for method, outcome := range map[string]oracle.Outcome{"GET": oracle.Refused, "POST": oracle.Unknown} {
			t.Run(c.name+"/"+method, func(t *testing.T) {
				stopped, err := requestOnNewConn(t, method, c.node)
				check.Equal(t, classify(err), outcome)
				if c.anotherStops {
					stopped = "http://other.invalid"
				}

				l := &load{troubles: []trouble{{began: time.UnixMilli(c.began), ended: time.UnixMilli(c.ended), err: err}}}
				l.noteShutdown(shutdown{stopped, time.UnixMilli(0), time.UnixMilli(2000)})
				if got := l.troublesSince(time.Time{}, nil); len(got) != c.troubles {
					t.Errorf("got %d troubles for %v, want %d", len(got), err, c.troubles)
				}
			})
		}
	}
}

// requestOnNewConn sends a plain request to a new listener, and calls node once it has connected.
func requestOnNewConn(t *testing.T, method string, node func(net.Listener)) (url string, err error) {
	listener := check.Must(net.Listen("tcp", ports.Reserve(t)))
	defer listener.Close()
	url = "http://" + listener.Addr().String()

	written, wrote := context.WithCancel(context.Background())
	defer wrote()
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteHeaders: wrote})

	failed := make(chan error, 1)
	go func() {
		_, err := plainRequest(ctx, method, url+"/", "")
		failed <- err
	}()

	select {
	case <-written.Done():
		node(listener)
	case err := <-failed:
		t.Fatalf("the request was not sent: %v", err)
	}
	return url, <-failed
}

// acceptRequest accepts a connection and reads its request.
func acceptRequest(l net.Listener) *net.TCPConn {
	conn := check.Must(l.Accept())
	check.Must(http.ReadRequest(bufio.NewReader(conn)))
	return conn.(*net.TCPConn)
}
