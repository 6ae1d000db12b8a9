package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
)

var (
	errProxyPage = errors.New("the response is a web page: check that the address leads to a kgs node")
	errForeign   = errors.New("the response is from another service: check that the address leads to a kgs node")
)

// checkOrigin returns an error if no node has sent a successful response. A gateway may drop X-Kgs-Node, so a
// response without it counts if it looks like a node's.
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
		return errForeign
	}
	return nil
}

// ownFields returns the JSON fields of which a node sends at least one for this result. The listed types also have
// fields that many services send, such as code and id.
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
