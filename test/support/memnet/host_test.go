package memnet

import (
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAStalledConnectionIsOvertakenAndDeliversAfterItsClose(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		n := New()
		l, err := n.Node("b").Listen("b:1")
		check.NoError(t, err)

		a := n.Node("a")
		a.StallWrites(func(data []byte) Stall {
			if string(data) == "late" {
				return Stall{Length: time.Minute, Breaks: true}
			}
			return Stall{}
		})

		began := time.Now()
		for _, text := range []string{"late", "early"} {
			c, err := a.Dial("b:1", time.Second)
			check.NoError(t, err)
			write(t, c, text)
			if text == "late" {
				_, err = c.Read(make([]byte, 1))
				check.ErrorIs(t, err, syscall.ECONNRESET)
			}
			check.NoError(t, c.Close())
		}
		first, err := l.Accept()
		check.NoError(t, err)
		second, err := l.Accept()
		check.NoError(t, err)

		read(t, second, "early")
		check.Equal(t, time.Since(began), 0)
		read(t, first, "late")
		check.Equal(t, time.Since(began), time.Minute)
	})
}

func TestAStrandedHostKeepsItsConnections(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		n := New()
		a, old := n.Node("a"), n.Node("old")
		_, err := a.Listen("a:1")
		check.NoError(t, err)
		l, err := old.Listen("b:1")
		check.NoError(t, err)
		near, err := a.Dial("b:1", time.Second)
		check.NoError(t, err)
		far, err := l.Accept()
		check.NoError(t, err)

		old.StopDialing()
		_, err = old.Dial("a:1", time.Second)
		check.ErrorIs(t, err, syscall.ECONNREFUSED)

		// The successor keeps the address when the old listener closes.
		old.LoseAddress()
		_, err = n.Node("new").Listen("b:1")
		check.NoError(t, err)
		check.NoError(t, l.Close())
		_, err = a.Dial("b:1", time.Second)
		check.NoError(t, err)
		check.Equal(t, n.Dials("a", "new"), 1)

		write(t, near, "still there")
		read(t, far, "still there")
	})
}

func TestAHeldConnectionDeliversWhenItIsReleased(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		n := New()
		l := check.Must(n.Node("b").Listen("b:1"))

		released := make(chan struct{})
		a := n.Node("a")
		a.StallWrites(func([]byte) Stall { return Stall{Until: released} })
		write(t, check.Must(a.Dial("b:1", time.Second)), "held")

		began := time.Now()
		time.AfterFunc(time.Hour, func() { close(released) })
		check.Must(check.Must(l.Accept()).Read(make([]byte, 4)))
		check.Equal(t, time.Since(began), time.Hour)
	})
}
