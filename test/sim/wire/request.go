package wire

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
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

// Index returns the log index of a change, or 0.
func (a Answer) Index() uint64 {
	index, _ := strconv.ParseUint(a.Header.Get("X-Kgs-Index"), 10, 64) // absent: 0
	return index
}
