package wire

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"time"
)

// Request is one HTTP request to a front end.
type Request struct {
	Method, Path string
	Body         string
	Header       map[string]string
	Token        string // "": to the front end that wants none
	Timeout      time.Duration
}

// HTTP returns the request as a handler gets it.
func (r Request) HTTP(ctx context.Context) *http.Request {
	request := httptest.NewRequestWithContext(ctx, r.Method, r.Path, strings.NewReader(r.Body))
	request.Header.Set("X-Kgs-Timeout", strconv.FormatInt(r.Timeout.Milliseconds(), 10)+"ms")
	if r.Body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	for name, value := range r.Header {
		request.Header.Set(name, value)
	}
	if r.Token != "" {
		request.Header.Set("Authorization", "Bearer "+r.Token)
	}
	return request
}

// Recorded returns the answer that a handler has written.
func Recorded(w *httptest.ResponseRecorder) Answer {
	return Answer{Heard: true, Status: w.Code, Header: w.Header(), Body: w.Body.Bytes()}
}

// Answer is what came back. Without one, Heard is false: the process died, or
// the answer did not come. If the process does not take connections any more,
// Refused is true: nothing was sent.
type Answer struct {
	Heard   bool
	Refused bool
	Status  int
	Header  http.Header
	Body    []byte
}

// Fault describes a failure that the node does not explain, or returns "". After such an answer, the client
// cannot tell whether anything has happened.
func (a Answer) Fault() string {
	var problem struct{ Code string }
	switch {
	case a.Status < 400:
		return ""
	case json.Unmarshal(a.Body, &problem) != nil || problem.Code == "":
		return fmt.Sprintf("%d, and no code: %.200s", a.Status, a.Body)
	case a.Status == http.StatusInternalServerError || problem.Code == "internal":
		return fmt.Sprintf("%d: %.500s", a.Status, a.Body)
	}
	return ""
}

// Code returns the code of the problem, or "".
func (a Answer) Code() string {
	var problem struct{ Code string }
	json.Unmarshal(a.Body, &problem) // not a problem: ""
	return problem.Code
}

// Decode reads the body as JSON.
func (a Answer) Decode(v any) error { return json.Unmarshal(a.Body, v) }

// IsReplay reports whether an earlier request has made the change.
func (a Answer) IsReplay() bool { return a.Header.Get("Idempotent-Replay") == "true" }

// Index returns the log index of a change, or 0.
func (a Answer) Index() uint64 {
	index, _ := strconv.ParseUint(a.Header.Get("X-Kgs-Index"), 10, 64) // absent: 0
	return index
}
