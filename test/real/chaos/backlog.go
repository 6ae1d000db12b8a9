package chaos

import (
	"errors"
	"net"
	"syscall"
)

// unaccepted is the error of a plain request whose connection waited in the kernel's backlog when
// the listener closed. A node empties its backlog first, but it cannot do that and close in one step.
type unaccepted struct {
	error
	url string
}

func (u unaccepted) Unwrap() error { return u.error }

// resetByClose reports whether a new connection to addr has failed because the listener closed.
// A node that reads a request and hangs up causes no reset, and one that resets connections for
// another reason still listens.
func resetByClose(err error, addr string) bool {
	// The kernel reports a reset once. If the reader has got it, the writer gets EPIPE.
	if !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
		return false
	}

	conn, err := net.DialTimeout("tcp", addr, crossingWithin)
	if err != nil {
		return isRefused(err)
	}
	conn.Close()
	return false
}
