package client

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/internal/retryafter"
)

var (
	// ErrUnreachable means that no address responded. It is wrapped together with the error of
	// each address.
	ErrUnreachable = errors.New("no node could be reached")
	// ErrNotSent means that a request timed out or was canceled while it was still queued in the Client, behind other
	// calls. The returned error also wraps the error of the context and, if the other calls are failing, the reason for
	// their failure.
	ErrNotSent = errors.New("the request was not sent, because the client's earlier calls are still waiting for the nodes")
	// ErrOutcomeUnknown means that the mutation may or may not have taken effect.
	ErrOutcomeUnknown = errors.New("the outcome of the request is unknown")
)

// Error is a problem returned by a node (RFC 9457). For text that is not UTF-8, the client itself returns
// one with CodeInvalidRequest, and sends nothing.
type Error struct {
	Status  int    `json:"status"`
	Code    string `json:"code"` // such as CodeAliasTaken; "" if the response did not come from a kgs node
	Title   string `json:"title"`
	Detail  string `json:"detail"`
	Request string `json:"request"` // id of the request, for outcome_unknown
	Line    int    `json:"line"`    // line of a batch, from 1; otherwise 0
	Node    string `json:"-"`       // the node that responded
	// Progress is how much of the index is built, in percent, with CodeIndexBuilding.
	Progress int `json:"progress,omitempty"`
	// Returned is how many keys a return took back despite the error; with CodeOutcomeUnknown,
	// at least.
	Returned int `json:"returned,omitempty"`
	// Paused means that the cause of CodeRedemptionsLost is a long downtime; see [Client.Resume].
	Paused bool `json:"paused,omitempty"`
	// Reserved means that the alias of a CodeAliasTaken belongs to a deleted link.
	Reserved bool `json:"reserved,omitempty"`
	// RetryAfter is how long the node asks the client to wait; 0 if it does not say.
	RetryAfter time.Duration `json:"-"`

	logged bool // the log refused the mutation, so no other attempt of it took effect
	ofRead bool // the request changes nothing, so it has no outcome
}

func (e *Error) Error() string {
	text := e.Code
	if text == "" {
		text = fmt.Sprintf("HTTP status %d", e.Status)
	}
	if e.needsTitle() {
		text += ": " + e.Title
	}
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	return text
}

// needsTitle reports whether the title says anything that the error code and the detail do not.
func (e *Error) needsTitle() bool {
	title := strings.ToLower(e.Title)
	switch {
	case e.Detail == "":
		return title != ""
	case strings.HasPrefix(e.Code, "invalid_") && strings.HasPrefix(title, "invalid "):
		return false
	}
	return title != strings.ReplaceAll(e.Code, "_", " ") && !strings.HasPrefix(strings.ToLower(e.Detail), title)
}

// Retryable reports whether nothing happened and the same request may succeed later or at
// another node.
func (e *Error) Retryable() bool {
	return e.Status == http.StatusServiceUnavailable && e.Code != "" || e.Status == http.StatusTooManyRequests
}

// isRateLimited reports whether the client has sent too many requests to this node.
//
// The error too_many_records also has the status 429, but is not the client's fault. It means that a write that the
// node sent to the leader is stuck. Until that write is answered or times out, the cluster must retain the results of
// all later writes from the node. At 200,000 results, the cluster refuses further writes from that node. Other nodes
// are not affected.
func (e *Error) isRateLimited() bool {
	return e.Status == http.StatusTooManyRequests && e.Code != CodeTooManyRecords
}

// isOverloaded reports whether the node is busy, so that new connections would make it worse.
func (e *Error) isOverloaded() bool {
	return e.isRateLimited() || e.Code == CodeBusy || e.Code == CodeIndexBuilding
}

// outcomeUnknown reports whether the response leaves open whether the request took effect; see the
// package comment.
func (e *Error) outcomeUnknown() bool {
	switch e.Status {
	case http.StatusNotImplemented, http.StatusServiceUnavailable, http.StatusInsufficientStorage:
		return e.Code == ""
	}
	return e.Status >= 500
}

// fromNode reports whether a node responded, and not a proxy in front of it. A response to HEAD
// has no code.
func (e *Error) fromNode() bool { return e.Code != "" || e.Node != "" }

// isPermanent reports whether the same address would refuse the request again.
func (e *Error) isPermanent() bool { return !e.Retryable() && !e.outcomeUnknown() }

// isFinal reports whether err is a refusal that every node would repeat.
func isFinal(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.fromNode() && e.isPermanent()
}

// Is makes an error match ErrOutcomeUnknown if it has CodeOutcomeUnknown, or if it is a line of
// a batch that may have taken effect.
func (e *Error) Is(target error) bool {
	if target != ErrOutcomeUnknown || e.ofRead {
		return false
	}
	return e.Code == CodeOutcomeUnknown || e.Line > 0 && e.outcomeUnknown()
}

// IdempotencyKey returns the idempotency key of a call that failed with ErrOutcomeUnknown, or "" if the call had no
// idempotency key. err is the call's error.
//
// To learn the outcome, call the same method again with this key in [WithIdempotencyKey], provided that the method
// accepts options. The change is not made twice.
func IdempotencyKey(err error) string {
	keyed, _ := errors.AsType[keyedError](err)
	return keyed.key
}

// keyedError is an unknown outcome with the idempotency key of its call.
type keyedError struct {
	error
	key string
}

func (e keyedError) Unwrap() error { return e.error }

// withKey adds the idempotency key to err if its outcome is unknown.
func withKey(key string, err error) error {
	if key == "" || !errors.Is(err, ErrOutcomeUnknown) {
		return err
	}
	return keyedError{err, key}
}

// HasCode reports whether err is, or wraps, an *Error with this code. If err has the errors of
// several nodes, one of them is enough.
func HasCode(err error, code string) bool {
	switch e := err.(type) {
	case *Error:
		return e.Code == code
	case interface{ Unwrap() error }:
		return HasCode(e.Unwrap(), code)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), func(err error) bool { return HasCode(err, code) })
	}
	return false
}

// readError converts an unsuccessful response to an *Error.
func readError(response *http.Response, body []byte) *Error {
	e := &Error{}
	if strings.HasPrefix(response.Header.Get("Content-Type"), "application/problem+json") {
		if json.Unmarshal(body, e) != nil {
			e = &Error{}
		}
	}

	if e.Code == "" && bytes.Contains(body, []byte("HTTP request to an HTTPS server")) {
		e.Detail = "this node serves HTTPS: use https:// in its address"
	}

	header := response.Header
	if location := header.Get(leadsTo); e.Code == "" && location != "" {
		e.Detail = "it redirects to " + location + ", which may be the address to use"
	}

	e.RetryAfter = retryafter.Of(header, time.Now())
	e.Status, e.Node, e.logged = response.StatusCode, header.Get("X-Kgs-Node"), header.Get("X-Kgs-Index") != ""
	e.Title = cmp.Or(e.Title, http.StatusText(response.StatusCode))
	return e
}

// mayHaveHappened reports whether the call may have taken effect despite err.
func (c *call) mayHaveHappened(err error) bool {
	if c.reads() {
		return false
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.outcomeUnknown()
	}
	return !errors.As(err, new(notSentError))
}

// wsaeconnrefused is ECONNREFUSED on Windows. No other system uses the number.
const wsaeconnrefused = syscall.Errno(10061)

// leadsNowhere reports whether err suggests a wrong address: nothing listens, the name is
// unknown, TLS fails, or a proxy refuses the request.
func leadsNowhere(err error) bool {
	var lookup *net.DNSError
	return errors.Is(err, syscall.ECONNREFUSED) ||
		errors.Is(err, wsaeconnrefused) ||
		errors.As(err, &lookup) && lookup.IsNotFound ||
		errors.As(err, new(*tls.CertificateVerificationError)) ||
		errors.Is(err, http.ErrSchemeMismatch) ||
		refusedByProxy(err)
}

// neverConnected reports whether the error of a transport proves that it got no connection.
func neverConnected(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && (op.Op == "dial" || op.Op == "proxyconnect") || errors.As(err, new(*net.DNSError)) || leadsNowhere(err)
}

// refusedByProxy reports whether err is a permanent refusal, or a success, that does not come
// from a node.
func refusedByProxy(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && !e.fromNode() && e.isPermanent() ||
		errors.Is(err, errProxyPage) ||
		errors.Is(err, errOtherService) ||
		errors.Is(err, errNoBackup)
}

// notSentError means that the node did not receive the call.
type notSentError struct{ error }

func (e notSentError) Unwrap() error { return e.error }
