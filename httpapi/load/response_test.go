package load

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func readerOf(text string) *responseReader {
	return &responseReader{
		in:     bufio.NewReaderSize(iotest.OneByteReader(strings.NewReader(text)), 64),
		header: http.Header{},
	}
}

func TestResponsesAreReadAsNetHTTPReadsThem(t *testing.T) {
	const next = "HTTP/1.1 204 No Content\r\n\r\n"
	for _, tt := range []struct{ method, text string }{
		{"POST", "HTTP/1.1 201 Created\r\ncontent-length:  2 \r\nX-Kgs-Node: n1\r\n\r\nab" + next},
		{"GET", "HTTP/1.1 302 Found\r\nlocation: https://a.example/" + strings.Repeat("x", 500) + "\r\nContent-Length: 0\r\n\r\n" + next},
		{"GET", "HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\nSum: 1\r\n\r\n" + next},
		{"HEAD", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n" + next},
		{"GET", "HTTP/1.1 503 Busy\r\nConnection: Close\r\nContent-Length: 1\r\n\r\na"},
		{"GET", "HTTP/1.0 200 OK\n\nuntil the end"},
		{"GET", "HTTP/1.0  200 OK\r\nConnection: Keep-Alive\r\nContent-Length: 0\r\n\r\n" + next},
		{"GET", "HTTP/1.1 302 Found\r\nLocation: /\r\nX-Kgs-Node: a\n  b\r\n\tc: d\r\nContent-Length: 0\r\n\r\n" + next},
	} {
		want, err := http.ReadResponse(bufio.NewReader(strings.NewReader(tt.text)), &http.Request{Method: tt.method})
		check.NoError(t, err)
		body := check.Must(io.ReadAll(want.Body))

		for _, onlyLocation := range []bool{false, true} {
			r := readerOf("HTTP/1.1 100 Continue\r\nLocation: no\r\n\r\n" + tt.text)
			got, closes, err := r.read(Request{Method: tt.method, OnlyLocation: onlyLocation})
			check.NoError(t, err)
			check.Equal(t, got.Status, want.StatusCode)
			check.Equal(t, string(got.Body), string(body))
			check.Equal(t, closes, want.Close)
			check.Equal(t, got.Header.Get("Location"), want.Header.Get("Location"))
			if !onlyLocation {
				check.Equal(t, got.Header.Get("X-Kgs-Node"), want.Header.Get("X-Kgs-Node"))
			}

			if !closes {
				got, _, err = r.read(Request{})
				check.NoError(t, err)
				check.Equal(t, got.Status, http.StatusNoContent)
			}
		}
	}
}

func TestBrokenResponsesAreErrors(t *testing.T) {
	const ok = "HTTP/1.1 200 OK\r\n"
	for _, text := range []string{
		"",
		"SSH-2.0-OpenSSH\r\n",
		"HTTP/1.1 20 OK\r\n\r\n",
		ok + "Content-Length: 2\r\n",
		ok + "Content-Length: 2\r\n\r\na",
		ok + "Content-Length: -1\r\n\r\n",
		ok + "Content-Length: 2\r\nContent-Length: 1\r\n\r\nab",
		ok + "Content-Length: 99999999999\r\n\r\n",
		ok + "Transfer-Encoding: gzip\r\n\r\n",
		ok + "Transfer-Encoding: chunked\r\n\r\n5\r\nab",
		ok + "no colon\r\n\r\n",
		ok + "A: " + strings.Repeat("b", maxHead) + "\r\n\r\n",
	} {
		if _, _, err := readerOf(text).read(Request{}); err == nil {
			t.Errorf("%.80q: got no error", text)
		}
	}
}

func TestBodiesAreChecked(t *testing.T) {
	for _, tt := range []struct {
		op           func() Operation
		right, wrong string
	}{
		{TakeKeys(2, false), `{"keyspace":"a","keys":["a","b"],"receipt":"c"}`, `{"keyspace":"a","keys":["a"],"receipt":"c"}`},
		{TakeKeys(1, false), `{"keys": ["a"]}`, `{"keys":[]}`},
		{TakeKeys(2, true), "a\nb\n", "a\n"},
		{CreateLinks(nil), `{"key":"a"}`, `<html>`},
	} {
		_, err := tt.op().check(Response{Status: http.StatusCreated, Body: []byte(tt.right)})
		check.NoError(t, err)
		_, err = tt.op().check(Response{Status: http.StatusCreated, Body: []byte(tt.wrong)})
		check.Equal(t, Code(err), "wrong_answer")
	}
}
