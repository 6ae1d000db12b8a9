package httpapi

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// fuzzedNode returns a node with two links. If the error table has an entry with index fault, its calls fail
// with that error.
func fuzzedNode(t *testing.T, fault int) *testNode {
	node := nodeWith(t, linksByKey{
		"abcdef": {Url: "https://example.org/é?<&>", Tags: []string{"t"}},
		"moved":  {Url: "https://example.org/", Redirect: 301, Alias: true},
	})
	if fault < len(nodeErrors) && nodeErrors[fault].code != "internal" {
		node.err = nodeErrors[fault].err
	}
	return node
}

const noFault = 255

func requestText(method, target, body string, headers ...string) string {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	var text bytes.Buffer
	r.Write(&text)
	return text.String()
}

// For any request and any result of the node, the response must have a documented status and form.
func FuzzRequest(f *testing.F) {
	add := func(method, target, body string, headers ...string) {
		f.Add([]byte(requestText(method, target, body, headers...)), uint8(noFault))
	}
	link := `{"url":"https://a.example/","alias":"abc","title":"é","tags":["x","x"],"redirect":308}`
	add("POST", "/v1/keys", `{"count":3,"keyspace":"default"}`, "Idempotency-Key: k", "Accept: text/plain")
	add("POST", "/v1/keys", "", "Content-Type: application/json", "X-Kgs-Timeout: 750ms")
	add("POST", "/v1/keys/return", `{"receipt":"AWFi","keys":["abcdef"]}`)
	add("GET", "/v1/keys/abcdef?keyspace=default&consistency=local", "")
	add("POST", "/v1/links", link, "Content-Type: application/json; charset=utf-8")
	add("POST", "/v1/links/batch", link+"\n{}\r\n\n"+link, ndjson, "Idempotency-Key: b")
	for _, method := range []string{"GET", "HEAD", "DELETE", "PATCH", "PUT", "OPTIONS", "BREW"} {
		for _, path := range []string{"/v1/links/abcdef", "/moved", "/v1/links?limit=1&cursor=YWJj&tag=t&q=x", "/v1/keyspaces", "/v1/keyspaces/default/used?limit=1"} {
			add(method, path, `{"url":"https://b.example/","tags":[]}`)
		}
	}
	for _, path := range []string{"/v1/cluster", "/livez", "/readyz?verbose", "/readyz/redirects", "/health", "/metrics", "/v1/cluster/watch", "/v1/watch?after=0", "/v1/watch?after=x", "/ui/", "/ui/app.js", "/ui/x", "/ui", "/docs", "/docs/x", "/openapi.json", "/v1/keyspaces/default", "/", "//", "/a/b", "/%2e%2e/abcdef", "/v1/links/a%2Fb", "/%zz", "/abcdef+", "/moved+", "/moved/qr", "/moved/qr?format=svg&size=64", "/moved/qr?size=9", "/abcdef/qr", "/robots.txt", "/v1/"} {
		if testing.Short() && path == "/openapi.json" { // each server builds it anew
			continue
		}
		f.Add([]byte("GET "+path+" HTTP/1.1\r\nHost: h\r\n\r\n"), uint8(noFault))
		f.Add([]byte("GET "+path+" HTTP/1.1\r\nHost: h\r\nAccept: text/html\r\n\r\n"), uint8(noFault))
	}
	add("POST", "/v1/cluster/nodes", `{"id":"n4","cluster":"h:4","http":"http://h:1","non_voter":true}`)
	add("DELETE", "/v1/cluster/nodes/n4", "")
	add("POST", "/v1/cluster/transfer", `{"to":"n2"}`)
	add("PUT", "/v1/cluster/clock", `{"time":"2026-11-24T21:14:17Z","cursor":"Yg"}`)
	add("POST", "/v1/keyspaces", `{"name":"v","alphabet":"digits","length":7,"prefix":"V-","check":true,"blocklist":["000000"]}`)
	add("POST", "/v1/tokens", `{"role":"read","name":"é","ttl":"720h"}`)
	add("GET", "/v1/tokens?consistency=local", "")
	add("DELETE", "/v1/tokens/Id345678", "", "Idempotency-Key: r")
	add("POST", "/v1/webhooks", `{"url":"https://a.example/","events":["visits.counted"],"visits_interval":"1h","batch_size":9}`)
	for fault, row := range nodeErrors {
		if slices.ContainsFunc(nodeErrors[:fault], func(earlier nodeError) bool { return earlier.status == row.status }) {
			continue // each seed costs a node
		}
		f.Add([]byte(requestText("POST", "/v1/links", link)), uint8(fault))
		f.Add([]byte(requestText("GET", "/abcdef", "")), uint8(fault))
	}
	f.Add([]byte("POST /v1/links HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"url\r\nzz"), uint8(noFault))
	f.Add([]byte("POST /v1/links HTTP/1.1\r\nHost: h\r\nContent-Length: 99999999\r\n\r\n{"), uint8(noFault))
	f.Add([]byte("CONNECT h:1 HTTP/1.1\r\nHost: h:1\r\n\r\n"), uint8(noFault))
	f.Fuzz(func(t *testing.T, text []byte, fault uint8) {
		r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(text)))
		if err != nil {
			return // answered by net/http itself
		}
		check.Bubble(t, func(t *testing.T) {
			node := fuzzedNode(t, int(fault))
			s := serverWith(t, Config{Service: agreeableNode{node}, BaseURL: base, WebhookDial: dialNobody})
			endLongRequests(s, r.URL.Path)
			checkAnswer(t, r, sendRequest(t, s, r), node)
		})
	})
}

// statuses are all documented status codes.
var statuses = []int{200, 201, 204, 301, 302, 304, 307, 308, 400, 401, 403, 404, 405, 406, 409, 410, 413, 415, 422, 429, 503, 504, 507}

func checkAnswer(t *testing.T, r *http.Request, e exchange, node *testNode) {
	t.Helper()
	readyz := slices.Contains([]string{"/readyz", "/readyz/redirects", "/health", "/healthz", "/"}, r.URL.Path) &&
		(r.Method == "GET" || r.Method == "HEAD") // always plain text
	refused := e.Code >= 400 && !readyz
	switch contentType := e.Header().Get("Content-Type"); {
	case !slices.Contains(statuses, e.Code):
		t.Fatalf("got the status %d, want a documented one: %s", e.Code, e.Body)
	case refused && contentType == respond.TypeHTML[0] && !paths.IsAPI(r.URL.Path) && request.PrefersPage(r.Header):
	case refused:
		var p problem.Body
		json.Unmarshal(e.Body.Bytes(), &p)
		e.wantProblem(e.Code, p.Code)
		if e.Code >= 500 && node.err == nil {
			t.Fatalf("%s, and the node, asked for %v, had no fault", e.Body, node.asked())
		}
		if e.Code == 405 && e.Header().Get("Allow") == "" {
			t.Fatal("405 without Allow")
		}
	case e.Code == 204:
		e.wantBody("")
	case e.Code == 304, e.Header().Get("Content-Security-Policy") != "", contentType == "text/event-stream":
	case e.Code == 302 && e.Header().Get("Location") == "ui/":
	case e.Code >= 300:
		if target := e.Header().Get("Location"); !strings.HasPrefix(target, "https://example.org/") ||
			e.Header().Get("Cache-Control") == "" ||
			e.Body.Len() > 0 {
			t.Fatalf("got a redirect to %q with %v, want one to example.org with Cache-Control and no body", target, e.Header())
		}
	case strings.HasPrefix(contentType, "text/plain"):
	case contentType == "application/json", contentType == "application/x-ndjson":
		for d := json.NewDecoder(e.Body); ; {
			var v map[string]any
			if err := d.Decode(&v); err == io.EOF {
				break
			} else if err != nil {
				t.Fatalf("got %s, want JSON: %v", e.Body, err)
			}
		}
	default:
		t.Fatalf("got the status %d with Content-Type %q, want a documented type", e.Code, contentType)
	}
}

// The result for a line of a batch is the same as for a single request.
func FuzzBatch(f *testing.F) {
	line := `{"url":"https://a.example/","alias":"one"}`
	f.Add([]byte(line + "\n\n" + line + "\r\n{\"url\":1}\nnot JSON\n \n\r\n"))
	f.Add([]byte(`{"url":"https://b.example/","key":"abcdef"}` + "\n" + line + "\n\xff\n{\"url\":\"https://c.example/\u2028\"}"))
	f.Add([]byte(""))
	f.Fuzz(func(t *testing.T, body []byte) {
		check.Bubble(t, func(t *testing.T) { compareBatch(t, body) })
	})
}

// ofOneNode matches the members of a link that differ between two clusters.
var ofOneNode = regexp.MustCompile(`"(key|short_url|created_at|expires_at)":"[^"]*"`)

func compareBatch(t *testing.T, body []byte) {
	s, single := newServer(t, newNode(t)), newServer(t, newNode(t))
	e := send(t, s, "POST", "/v1/links/batch", string(body), ndjson)
	lines := modelLines(string(body))
	if len(lines) > maxLines {
		e.wantProblem(413, "body_too_large")
		return
	}
	e.wantStatus(200).wantHeader("Content-Type", "application/x-ndjson")
	answers := strings.SplitAfter(e.Body.String(), "\n")
	if len(answers) != len(lines)+1 || answers[len(lines)] != "" {
		t.Fatalf("got the answers %q, want %d", answers, len(lines))
	}
	for i, text := range lines {
		var got, want problem.Body
		if err := json.Unmarshal([]byte(answers[i]), &got); err != nil {
			t.Fatalf("got the line %q, want JSON: %v", answers[i], err)
		}
		switch text {
		case "blank":
			want = problem.Body{Code: "invalid_request", Status: 400}
		case "long":
			want = problem.Body{Code: "body_too_large", Status: 413}
		default:
			alone := send(t, single, "POST", "/v1/links", text[1:])
			if alone.Code == 201 {
				if ofOneNode.ReplaceAllString(answers[i], "$1") != ofOneNode.ReplaceAllString(alone.Body.String(), "$1") {
					t.Fatalf("line %d: %s, alone: %s", i+1, answers[i], alone.Body)
				}
				continue
			}
			json.Unmarshal(alone.Body.Bytes(), &want)
		}
		if got.Code != want.Code || got.Status != want.Status || got.Line != i+1 {
			t.Fatalf("line %d: %s, want %+v", i+1, answers[i], want)
		}
	}
}

// modelLines returns the lines of a batch: "blank", "long", or "=" and the text.
func modelLines(input string) (lines []string) {
	for _, text := range strings.Split(input, "\n") {
		text = strings.TrimSuffix(text, "\r")
		switch {
		case len(text) > maxLine:
			text = "long"
		case strings.TrimSpace(text) == "":
			text = "blank"
		default:
			text = "=" + text
		}
		lines = append(lines, text)
	}
	for len(lines) > 0 && lines[len(lines)-1] == "blank" {
		lines = lines[:len(lines)-1]
	}
	return lines
}
