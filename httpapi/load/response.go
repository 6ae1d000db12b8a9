package load

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"strconv"
)

const (
	// maxAnswer is the maximum size of a response's body, and maxHead that of the lines before it.
	maxAnswer = 64 << 20
	maxHead   = 1 << 20
)

var errTooLarge = fmt.Errorf("the response has more than %d bytes", maxAnswer)

// responseReader reads HTTP/1.1 responses (RFC 9112). It reuses its memory, and can skip header
// fields. http.ReadResponse cannot, which nearly doubles the generator's cost of a small request.
type responseReader struct {
	in       *bufio.Reader
	body     bytes.Buffer
	header   http.Header
	long     []byte // a line that does not fit into the buffer of in
	headLeft int    // bytes that the head of this response may still have
}

// head is what a response says of its body and its connection.
type head struct {
	status    int
	length    int // -1: not given
	isChunked bool
	closes    bool
}

// read reads the response to a request. closes reports whether the server closes the connection.
func (r *responseReader) read(to Request) (_ Response, closes bool, err error) {
	r.headLeft = maxHead

	var h head
	for h.status < http.StatusOK { // a 1xx precedes the real response
		if h, err = r.readHead(to.OnlyLocation); err != nil {
			return Response{}, false, err
		}
	}

	r.body.Reset()
	switch {
	case to.Method == http.MethodHead, h.status == http.StatusNoContent, h.status == http.StatusNotModified:
	case h.isChunked:
		err = r.readChunks()
	case h.length >= 0:
		err = r.readExactly(h.length)
	default:
		h.closes = true
		err = r.readAll(r.in)
	}
	return Response{Status: h.status, Header: r.header, Body: r.body.Bytes()}, h.closes, err
}

// readHead reads a status line and the header fields.
func (r *responseReader) readHead(onlyLocation bool) (head, error) {
	line, err := r.readLine()
	if err != nil {
		return head{}, err
	}

	version, rest, _ := bytes.Cut(line, []byte(" "))
	code, _, _ := bytes.Cut(bytes.TrimSpace(rest), []byte(" "))
	status, err := strconv.Atoi(string(code))
	if err != nil || status < 100 || status > 999 || !bytes.HasPrefix(version, []byte("HTTP/1.")) {
		return head{}, fmt.Errorf("malformed status line %.80q", line)
	}

	h := head{status: status, length: -1, closes: string(version) == "HTTP/1.0"}
	clear(r.header)
	var kept string // the name of the previous field, if r.header has it
	for {
		line, err := r.readLine()
		if err != nil || len(line) == 0 {
			return h, err
		}

		// An indented line continues a field. Proxies send one if a value in their settings has a
		// line break.
		if line[0] == ' ' || line[0] == '\t' {
			if values := r.header.Values(kept); len(values) > 0 {
				values[len(values)-1] += " " + string(bytes.TrimSpace(line))
			}
			continue
		}

		name, value, isField := bytes.Cut(line, []byte(":"))
		value = bytes.TrimSpace(value)
		if !isField || !h.note(name, value) {
			return h, fmt.Errorf("malformed header field %.80q", line)
		}

		kept = ""
		if !onlyLocation || equalFold(name, "Location") {
			kept = string(name)
			r.header.Add(kept, string(value))
		}
	}
}

// note reads a header field if it concerns the body or the connection. It reports whether the field
// is valid.
func (h *head) note(name, value []byte) bool {
	switch {
	case equalFold(name, "Content-Length"):
		length, err := strconv.Atoi(string(value))
		contradicts := h.length >= 0 && h.length != length
		h.length = length
		return err == nil && length >= 0 && !contradicts
	case equalFold(name, "Transfer-Encoding"):
		h.isChunked = equalFold(value, "chunked")
		return h.isChunked
	case equalFold(name, "Connection") && equalFold(value, "keep-alive"):
		h.closes = false // which only HTTP/1.0 needs to say
	case equalFold(name, "Connection"):
		h.closes = h.closes || bytes.Contains(bytes.ToLower(value), []byte("close"))
	}
	return true
}

func equalFold(text []byte, want string) bool {
	return len(text) == len(want) && bytes.EqualFold(text, []byte(want))
}

// readLine returns a line without its line break. It is valid until the next read.
func (r *responseReader) readLine() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	if err == bufio.ErrBufferFull {
		r.long = append(r.long[:0], line...)
		for err == bufio.ErrBufferFull && len(r.long) <= r.headLeft {
			line, err = r.in.ReadSlice('\n')
			r.long = append(r.long, line...)
		}
		line = r.long
	}

	r.headLeft -= len(line)
	switch {
	case r.headLeft < 0:
		return nil, fmt.Errorf("the header has more than %d bytes", maxHead)
	case err == io.EOF:
		return nil, io.ErrUnexpectedEOF
	}
	return bytes.TrimRight(line, "\r\n"), err
}

func (r *responseReader) readExactly(length int) error {
	if length > maxAnswer {
		return errTooLarge
	}

	r.body.Grow(length)
	body := r.body.AvailableBuffer()[:length]
	if _, err := io.ReadFull(r.in, body); err != nil {
		return err
	}

	r.body.Write(body) // it is in place already
	return nil
}

func (r *responseReader) readChunks() error {
	if err := r.readAll(httputil.NewChunkedReader(r.in)); err != nil {
		return err
	}

	// Trailer fields may follow, and then an empty line.
	for {
		line, err := r.readLine()
		if err != nil || len(line) == 0 {
			return err
		}
	}
}

func (r *responseReader) readAll(from io.Reader) error {
	_, err := r.body.ReadFrom(io.LimitReader(from, maxAnswer+1))
	if err == nil && r.body.Len() > maxAnswer {
		return errTooLarge
	}
	return err
}
