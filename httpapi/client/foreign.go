package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

var (
	errProxyPage    = errors.New("the response is a web page: check that the address leads to a kgs node")
	errOtherService = errors.New("the response is from another service: check that the address leads to a kgs node")
)

// ProxyError means that a request went to a proxy, such as the one in HTTP_PROXY, and that no
// node answered it. The fault may be the proxy's.
type ProxyError struct {
	Proxy *url.URL // only its scheme and host
	Node  *url.URL // only its scheme and host
	Err   error
}

func (e *ProxyError) Error() string { return fmt.Sprintf("through the proxy %s: %v", e.Proxy, e.Err) }

func (e *ProxyError) Unwrap() error { return e.Err }

// withProxy wraps err in a ProxyError if requests to the node go through a proxy, unless the
// node has sent err.
func (n *node) withProxy(err error) error {
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.fromNode() {
		return err
	}

	transport := n.http.Load().Transport.(*connections).transport()
	if transport == nil || transport.Proxy == nil {
		return err
	}
	request, invalid := http.NewRequest(http.MethodGet, n.addr, nil)
	if invalid != nil {
		return err
	}
	proxy, _ := transport.Proxy(request) // if this fails, err says so
	if proxy == nil {
		return err
	}

	return &ProxyError{
		Proxy: &url.URL{Scheme: proxy.Scheme, Host: proxy.Host},
		Node:  &url.URL{Scheme: request.URL.Scheme, Host: request.URL.Host},
		Err:   err,
	}
}

// checkOrigin returns an error if no node has sent a successful response. A gateway may drop
// X-Kgs-Node, so a response without it counts if it looks like a node's.
func (c *call) checkOrigin(got *answer) error {
	if got.header["X-Kgs-Node"] != nil {
		return nil
	}
	if strings.HasPrefix(got.header.Get("Content-Type"), "text/html") {
		return errProxyPage
	}

	var fields map[string]json.RawMessage
	isObject := json.NewDecoder(bytes.NewReader(got.body)).Decode(&fields) == nil // of a batch, the first line
	var genuine bool
	switch _, mayBeEmpty := c.result.(*transferred); {
	case mayBeEmpty && isObject && len(fields) == 0:
		genuine = true
	case c.result != nil:
		genuine = slices.ContainsFunc(ownFields(c.result), func(name string) bool { return fields[name] != nil })
	case c.reads():
		genuine = !isObject
	default:
		genuine = got.status == http.StatusNoContent
	}

	if !genuine {
		return errOtherService
	}
	return nil
}

// ownFields returns the JSON fields of which a node sends at least one for this result. The
// listed types also have fields that many services send, such as code and id.
func ownFields(result any) (names []string) {
	switch result.(type) {
	case *Keys:
		return []string{"receipt"}
	case *CodeState, *Redemption, *Undone:
		return []string{"uses_left"}
	case *Revoked:
		return []string{"revoked"}
	case *Link:
		return []string{"short_url"}
	case *BatchResult:
		return []string{"short_url", "line"}
	case *Token:
		return []string{"role"}
	case *WebhookTest:
		return []string{"delivered"}
	case *RestoreJob: // also Restored
		return []string{"backup"}
	}

	for _, field := range reflect.VisibleFields(reflect.TypeOf(result).Elem()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
}
