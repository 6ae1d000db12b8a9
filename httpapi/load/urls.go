package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// URLs provides URLs for new links. It is safe for concurrent use. After the last URL it starts
// again and adds a number as a parameter, so that all URLs are different.
type URLs struct {
	lines  []string
	quoted [][]byte // as JSON strings without the closing quote
	marks  []byte   // precedes the parameter: ? or &
	next   atomic.Int64
}

// NewURLs uses the given URLs; at least one is required.
func NewURLs(lines []string) *URLs {
	u := &URLs{lines: lines}
	for _, line := range lines {
		var quoted bytes.Buffer
		encoder := json.NewEncoder(&quoted)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(line) // never fails for a string
		mark := byte('?')
		if strings.Contains(line, "?") {
			mark = '&'
		}
		u.quoted, u.marks = append(u.quoted, quoted.Bytes()[:quoted.Len()-2]), append(u.marks, mark)
	}

	return u
}

const maxURLBytes int64 = 4 << 30 // the URLs stay in memory

// ReadURLs reads the target URLs of any file that an import reads.
func ReadURLs(file io.Reader) (*URLs, error) {
	rows, err := linkfile.Open(file, linkfile.Options{AnySheet: true, HiddenRows: new(true)})
	if err != nil {
		return nil, err
	}

	var urls []string
	for size := int64(0); size <= maxURLBytes; {
		row, err := rows.Next()
		url := row.Link.URL
		switch {
		case err == io.EOF:
			return NewURLs(urls), nil
		case err != nil:
			return nil, err
		case row.Fault != nil && rows.Format() != "urls": // in a list, the doubt is only where the URL ends
			return nil, fmt.Errorf("line %d: %w", row.Line, row.Fault)
		case !strings.HasPrefix(strings.ToLower(url), "http"):
			return nil, fmt.Errorf("line %d has no URL", row.Line)
		}

		urls = append(urls, url)
		size += int64(len(url))
	}
	return nil, fmt.Errorf("the URLs have more than %d bytes, so it is not the right file", maxURLBytes)
}

// SomeURLs returns made-up URLs of about 60 bytes.
func SomeURLs() *URLs {
	return NewURLs([]string{"https://www.example.org/articles/2026/why-keys-collide.html"})
}

// Next returns the next URL.
func (u *URLs) Next() string {
	i, cycle := u.draw()
	return string(u.appendCycle([]byte(u.lines[i]), i, cycle))
}

// appendLink appends the next URL as the JSON of a new link.
func (u *URLs) appendLink(dst []byte) []byte {
	i, cycle := u.draw()
	dst = append(append(dst, `{"url":`...), u.quoted[i]...)
	return append(u.appendCycle(dst, i, cycle), `"}`...)
}

func (u *URLs) draw() (i, cycle int64) {
	n := u.next.Add(1) - 1
	return n % int64(len(u.lines)), n / int64(len(u.lines))
}

func (u *URLs) appendCycle(dst []byte, i, cycle int64) []byte {
	if cycle == 0 {
		return dst
	}
	return strconv.AppendInt(append(append(dst, u.marks[i]), "n="...), cycle, 10)
}
