package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
)

// addressError is the error of the last attempt at one address.
type addressError struct {
	address string
	err     error
}

func (e *addressError) Error() string { return e.address + ": " + shortCause(e.err) }

func (e *addressError) Unwrap() error { return e.err }

// exhaustedError ends a call that has run out of rounds or time. It wraps all errors of the call,
// but its text names each cause once.
type exhaustedError struct {
	text string
	errs []error
}

func (e *exhaustedError) Error() string { return e.text }

func (e *exhaustedError) Unwrap() []error { return e.errs }

// newExhaustedError combines the errors of the addresses, which are nil for those that were not
// tried. ended is the error of the context, and mayHave tells whether the outcome is unknown.
func newExhaustedError(byAddress []error, ended error, mayHave bool) error {
	errs := slices.DeleteFunc(slices.Clone(byAddress), func(err error) bool { return err == nil })
	slices.SortStableFunc(errs, func(a, b error) int { return rank(a) - rank(b) })

	e := &exhaustedError{errs: errs}
	var parts []string
	if errors.Is(ended, context.Canceled) && !errors.Is(e, ended) {
		parts = append(parts, ended.Error())
	}
	if ended != nil {
		e.errs = append(e.errs, ended)
	}

	if !errors.As(e, new(*Error)) {
		e.errs = append(e.errs, ErrUnreachable)
		if !mayHave { // otherwise the request may have reached one
			parts = append(parts, ErrUnreachable.Error())
		}
	}

	if len(errs) > 0 {
		parts = append(parts, listCauses(errs))
	} else if errors.Is(ended, context.DeadlineExceeded) {
		parts = append(parts, "the deadline passed before the first attempt")
	}

	e.text = strings.Join(parts, ": ")
	return unknownIf(mayHave, e)
}

// rank orders the errors of addresses by how much they say, so that the text and errors.As begin
// with what a node has said.
func rank(err error) int {
	refusal, ok := errors.AsType[*Error](err)
	switch {
	case !ok:
		return 2
	case !refusal.fromNode():
		return 3
	case refusal.Code == CodeOutcomeUnknown:
		return 0
	}
	return 1
}

// listCauses describes why a call failed at each address, as in "a, b: CAUSE; c: OTHER CAUSE", where a, b and c are
// addresses. errs must be addressErrors, with the most informative first (see rank).
//
// If the first cause is an error response from a node, the text begins with that response instead of an address:
//   - "RESPONSE (a, b)" if all addresses gave that response;
//   - "RESPONSE; c: OTHER CAUSE" if a and b gave that response, and c failed in another way.
func listCauses(errs []error) string {
	type group struct {
		code      string // of a node's problem, whose details may differ between nodes
		cause     string
		addresses []string
	}

	var groups []*group
	for _, err := range errs {
		at := err.(*addressError)
		next := &group{cause: shortCause(at.err)}
		if refusal, ok := errors.AsType[*Error](err); ok {
			next.code = refusal.Code
		}

		i := slices.IndexFunc(groups, func(g *group) bool {
			return g.cause == next.cause || g.code != "" && g.code == next.code
		})
		if i < 0 {
			i = len(groups)
			groups = append(groups, next)
		}
		groups[i].addresses = append(groups[i].addresses, at.address)
	}

	texts := make([]string, len(groups))
	for i, g := range groups {
		addresses := strings.Join(g.addresses, ", ")
		switch {
		case i > 0 || g.code == "":
			texts[i] = addresses + ": " + g.cause
		case len(groups) == 1:
			texts[i] = g.cause + " (" + addresses + ")"
		default:
			texts[i] = g.cause
		}
	}
	return strings.Join(texts, "; ")
}

// shortCause returns the text of err without the URL, the addresses and the system calls that
// packages net and net/http add.
func shortCause(err error) string {
	switch e := err.(type) {
	case *ProxyError:
		return (&ProxyError{Proxy: e.Proxy, Err: errors.New(shortCause(e.Err))}).Error()
	case notSentError, *url.Error, *os.SyscallError:
		return shortCause(errors.Unwrap(e))
	case *net.OpError:
		if e.Op != "remote error" { // a TLS alert would not say who has sent it
			return shortCause(e.Err)
		}
	}

	switch err {
	case context.DeadlineExceeded:
		return "no response in time"
	case io.EOF:
		return "the connection was closed without a response"
	}
	return err.Error()
}
