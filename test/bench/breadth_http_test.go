package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// fields is a JSON object.
type fields = map[string]any

// request is a bare HTTP request. The sender encodes the body and parses the answer, as any program must.
type request struct {
	Method   string            `json:"method"`
	Path     string            `json:"path"`
	Headers  map[string]string `json:"headers"`
	Body     fields            `json:"body,omitempty"`
	Lines    []client.NewLink  `json:"lines,omitempty"`     // the body of a batch
	AllPages bool              `json:"all_pages,omitempty"` // follow next_cursor; the Path of a GET needs a query

	counted string // the member of the answers whose lengths or values add up to the items of the step
}

// request returns a step's only request. route is a method and a path.
func (s *scene) request(route string, body fields) []request {
	method, path, _ := strings.Cut(route, " ")
	headers := map[string]string{"Authorization": "Bearer " + s.token, "X-Kgs-Timeout": "30s"}
	if body != nil {
		headers["Content-Type"] = "application/json"
	}
	return []request{{Method: method, Path: path, Headers: headers, Body: body}}
}

// pages returns a request that goes on until its last page. counted is as in request.
func (s *scene) pages(route string, body fields, counted string) []request {
	r := s.request(route, body)
	r[0].AllPages = true
	r[0].counted = counted
	return r
}

// withIdempotencyKey adds the header to a step's only request.
func withIdempotencyKey(r []request, key string) []request {
	r[0].Headers["Idempotency-Key"] = key
	return r
}

// sendAll sends the requests of a step, and checks that they were about as many items as the step says.
func (s *scene) sendAll(one step) error {
	found := 0
	for _, r := range one.requests {
		n, err := s.sendPages(r)
		if err != nil {
			return fmt.Errorf("%s %s: %w", r.Method, r.Path, err)
		}
		found += n
	}

	if counted := one.requests[0].counted; counted != "" && found != one.items {
		return fmt.Errorf("the answers have %d in %q, want %d", found, counted, one.items)
	}
	return nil
}

func (s *scene) sendPages(first request) (found int, err error) {
	for r := first; ; {
		answer, err := s.send(r)
		if err != nil {
			return found, err
		}
		switch member := answer[r.counted].(type) {
		case []any:
			found += len(member)
		case float64:
			found += int(member)
		}

		cursor, _ := answer["next_cursor"].(string)
		switch {
		case cursor == "" || !r.AllPages:
			return found, nil
		case r.Body == nil:
			r.Path = first.Path + "&cursor=" + url.QueryEscape(cursor)
		default:
			r.Body = maps.Clone(r.Body)
			r.Body["cursor"] = cursor
		}
	}
}

// send makes one request. It returns the last JSON value of the answer, or nil if the answer is not JSON.
func (s *scene) send(r request) (answer fields, err error) {
	out, err := http.NewRequestWithContext(s.ctx, r.Method, s.node.URL+r.Path, r.encodedBody())
	if err != nil {
		return nil, err
	}
	for name, text := range r.Headers {
		out.Header.Set(name, text)
	}

	response, err := s.web.RoundTrip(out) // follows no redirect
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	if response.StatusCode >= http.StatusBadRequest {
		problem, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s", response.Status, problem)
	}
	if !strings.Contains(response.Header.Get("Content-Type"), "json") {
		_, err = io.Copy(io.Discard, response.Body)
		return nil, err
	}

	for values := json.NewDecoder(response.Body); err == nil && values.More(); {
		answer = nil
		err = values.Decode(&answer)
	}
	return answer, err
}

func (r request) encodedBody() io.Reader {
	if r.Body == nil {
		return bytes.NewReader(jsonLines(r.Lines...))
	}
	return bytes.NewReader(bytes.TrimSpace(jsonLines(r.Body))) // a replay must have the bytes that the Go client sent
}

func jsonLines[T any](values ...T) []byte {
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	for _, v := range values {
		_ = encoder.Encode(v) // never fails for the types of requests
	}
	return lines.Bytes()
}
