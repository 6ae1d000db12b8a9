package client

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// The addresses of a name must be tried before the caller gives up.
func TestNameWithDeadAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not check.Bubble, which would add a module to those of the client's users
		refused := errors.New("refused")
		near, far := net.Pipe()
		late, _ := net.Pipe()
		d := dialer{
			Lookup: func(_ context.Context, host string) ([]string, error) {
				return map[string][]string{"some": {"off", "refuses", "well", "late"}, "none": {"refuses", "refuses"}, "localhost": {"well"}}[host], nil
			},
			Dial: func(ctx context.Context, _, addr string) (net.Conn, error) {
				switch addr {
				case "well:80":
					time.Sleep(375 * time.Millisecond) // the next address is tried meanwhile
					return near, nil
				case "late:80":
					time.Sleep(time.Minute)
					return late, nil
				case "refuses:80":
					return nil, refused
				}
				<-ctx.Done()
				return nil, ctx.Err()
			},
		}
		began := time.Now()
		conn, err := d.Connect(t.Context(), "tcp", "some:80")
		if took := time.Since(began); conn != near || err != nil || took > time.Second {
			t.Errorf("%v, %v after %v; want %v, at most %v and no error",
				conn, err, took, near, time.Second)
		}
		if conn, err := d.Connect(t.Context(), "tcp", ":80"); conn != near || err != nil {
			t.Errorf("got %v, %v; want %v and no error", conn, err, near)
		}
		if _, err := d.Connect(t.Context(), "tcp", "none:80"); err != refused {
			t.Errorf("got %v, want %v", err, refused)
		}
		time.Sleep(2 * time.Minute)
		if _, err := late.Write(nil); err == nil {
			t.Error("a connection that nobody uses stays open")
		}
		far.Close()
	})
}
