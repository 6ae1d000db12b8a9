package weburl

import (
	"errors"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// Move changes URLs by replacing an old prefix with a new one. The rest of a URL is kept byte for byte. Applying a Move
// twice is safe: a URL that was already moved is not moved again.
//
// The old prefix must match the whole host and port, and whole path segments or query parameters. For example,
// "https://a.example/doc" matches "https://a.example/doc/1", but not "https://a.example/docs". If the prefix ends with
// a separator such as - or =, it may match a part of a segment: "https://a.example/doc-" matches
// "https://a.example/doc-1".
type Move struct {
	from, to prefix
	nested   bool // to starts with from
}

// prefix is the beginning of URLs.
type prefix struct {
	raw  string
	site string // scheme, host and port in one spelling
	rest string // what follows them in raw
}

func parsePrefix(raw string) (prefix, error) {
	origin, err := ParseTarget(raw)
	if err != nil {
		return prefix{}, err
	}

	scheme, authority, _ := strings.Cut(raw, "://")
	p := prefix{raw: raw}
	if end := strings.IndexAny(authority, "/?#"); end >= 0 {
		authority, p.rest = authority[:end], authority[end:]
	}

	// An Origin does not tell loopback addresses apart, or port 80 from 443.
	scheme = strings.ToLower(scheme)
	host, port := CutPort(authority)
	if origin.Host != "localhost" {
		host = origin.Host
	}

	port = strings.TrimLeft(port, ":0")
	if scheme == "http" && port == "80" || scheme == "https" && port == "443" {
		port = ""
	}

	p.site = scheme + "://" + strings.ToLower(host) + ":" + port
	return p, nil
}

// cut returns what follows p in a URL, and whether the URL starts with p.
func (p prefix) cut(url prefix) (tail string, found bool) {
	if p.site != url.site {
		return "", false
	}
	if p.rest == "" {
		return url.rest, true
	}
	tail, found = strings.CutPrefix(rooted(url.rest), rooted(p.rest))
	boundaries := "/?#"
	if strings.ContainsAny(p.rest, "?#") {
		boundaries += "&"
	}
	return tail, found && (tail == "" || endsInSeparator(p.rest) || strings.Contains(boundaries, tail[:1]))
}

// rooted gives the path / to a URL without one, as browsers do.
func rooted(rest string) string { return "/" + strings.TrimPrefix(rest, "/") }

func endsInSeparator(rest string) bool {
	return rest != "" && strings.Contains("/?#&=-_.", rest[len(rest)-1:])
}

// NewMove returns the move between two beginnings. Its errors are problems about the fields "from" and "to".
func NewMove(from, to string) (m Move, err error) {
	if m.from, err = parsePrefix(from); err != nil {
		return m, problem.Field("from").InvalidURLf("%v", err)
	}
	if m.to, err = parsePrefix(TrimInvisible(to)); err != nil {
		return m, problem.Field("to").InvalidURLf("%v", err)
	}
	if m.from.site == m.to.site && strings.TrimSuffix(m.from.rest, "/") == strings.TrimSuffix(m.to.rest, "/") {
		return m, problem.Field("to").InvalidURLf("it is the same as the old beginning")
	}
	_, m.nested = m.from.cut(m.to)
	return m, nil
}

// Place says where a URL is in a move.
type Place int

// The places, in ascending order of what a caller has to do.
const (
	Elsewhere Place = iota // it does not have the old beginning
	Moved                  // it has the new beginning, which starts with the old one
	ToMove
)

// Locate returns the place of a URL.
func (m Move) Locate(raw string) Place {
	url, err := parsePrefix(raw)
	if _, found := m.from.cut(url); err != nil || !found {
		return Elsewhere
	}
	if _, found := m.target().cut(url); found && m.nested {
		return Moved
	}
	return ToMove
}

// target is the beginning that all moved URLs have. Apply may leave out a final slash of to.
func (m Move) target() prefix {
	to := m.to
	to.rest = strings.TrimSuffix(to.rest, "/")
	return to
}

var errMovesAgain = errors.New("the new URL would have the old beginning again, so a repeat would change it twice: edit the link itself")

// Apply returns the new form of a URL whose place is ToMove. The result may be too long.
func (m Move) Apply(raw string) (string, error) {
	url, err := parsePrefix(raw)
	if err != nil {
		return "", err
	}

	tail, _ := m.from.cut(url)
	tail = m.keepQuery(tail)
	switch {
	case tail == "":
	case strings.HasSuffix(m.to.rest, "/") && !strings.HasSuffix(m.from.rest, "/"):
		tail = strings.TrimPrefix(tail, "/")
	case strings.Contains(m.to.rest, "?") && tail[0] == '?':
		tail = "&" + tail[1:]
	case tail[0] == '?' || tail[0] == '#':
	case m.to.rest == "" && tail[0] != '/', strings.HasSuffix(m.from.rest, "/") && !endsInSeparator(m.to.rest):
		tail = "/" + tail // otherwise it would extend the host or the last segment
	}

	moved := m.to.raw + tail
	if m.Locate(moved) == ToMove {
		return "", errMovesAgain
	}
	return moved, nil
}

// keepQuery makes the parameters in a tail a query again, if the old beginning ends in a query
// and the new one has none.
func (m Move) keepQuery(tail string) string {
	from := m.from.rest
	if tail == "" ||
		!strings.Contains(from, "?") ||
		strings.Contains(from, "#") ||
		strings.ContainsAny(m.to.rest, "?#") {
		return tail
	}

	if strings.HasSuffix(from, "?") || strings.HasSuffix(from, "&") {
		return "?" + tail
	}
	if at := strings.IndexAny(tail, "&#"); at >= 0 && tail[at] == '&' {
		return tail[:at] + "?" + tail[at+1:]
	}
	return tail
}
