package webhooks

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// Limits of the headers of a webhook. Some gateways need two: an id and a secret.
const (
	maxHeaders     = 4
	maxHeaderBytes = 4096 // of all names and values
)

// ownHeaders describe the message or the connection, so only the sender sets them.
var ownHeaders = strings.Fields(`Connection Content-Encoding Content-Length Content-Type Expect Host Idempotency-Key Keep-Alive
	Proxy-Connection Te Trailer Transfer-Encoding Upgrade User-Agent Webhook-Id Webhook-Signature Webhook-Timestamp`)

// parseHeaders checks the headers of a request to the API. Its errors quote no value, and no
// invalid name, which may contain the value.
func parseHeaders(given map[string]string) (*pb.WebhookHeaders, error) {
	if len(given) > maxHeaders {
		return nil, problem.Field("headers").Invalidf("want at most %d", maxHeaders)
	}

	headers, size := &pb.WebhookHeaders{}, 0
	for _, name := range slices.Sorted(maps.Keys(given)) {
		value := strings.TrimSpace(given[name])
		size += len(name) + len(value)
		switch {
		case size > maxHeaderBytes:
			return nil, problem.Field("headers").Invalidf("want at most %d bytes together", maxHeaderBytes)
		case !httpguts.ValidHeaderFieldName(name):
			return nil, problem.Field("headers").Invalidf("want a name such as Authorization, without spaces or a colon")
		case slices.Contains(ownHeaders, http.CanonicalHeaderKey(name)):
			return nil, problem.Field("headers").Invalidf("%s is reserved; want a name such as Authorization", name)
		case slices.ContainsFunc(headers.List, func(h *pb.WebhookHeader) bool {
			return strings.EqualFold(h.Name, name)
		}):
			return nil, problem.Field("headers").Invalidf("%s is given twice", name)
		case value == "" || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }):
			return nil, problem.Field("headers").Invalidf("want a value for %s, in one line of printable ASCII", name)
		}

		headers.List = append(headers.List, &pb.WebhookHeader{Name: name, Value: value})
	}

	return headers, nil
}

func headerNames(h *pb.Webhook) (names []string) {
	for _, header := range h.Headers {
		names = append(names, header.Name)
	}
	return names
}

// checkMove refuses a new URL that would reveal the headers of a webhook to another server, or
// in plain text.
func checkMove(h *pb.Webhook, to string) error {
	if len(h.Headers) == 0 || strings.EqualFold(origin(h.Url), origin(to)) {
		return nil
	}
	return problem.Field("headers").Invalidf("the URL has another scheme, host or port, so give %s again, or remove the headers", strings.Join(headerNames(h), " and "))
}

func origin(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return raw
	}
	return u.Scheme + "://" + u.Host
}
