package httpapi

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTakeKeysRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, body := range []string{`{"count":0}`, `{"count":-1}`, `{"count":100001}`, `{"count":1.5}`, `{"count":"1"}`, `{"n":1}`, `{"keyspace":1}`, `x`, `{}{}`, `{"count":1e99}`} {
			send(t, s, "POST", "/v1/keys", body).wantProblem(400, "invalid_request")
		}
		long := strings.Repeat("a", fsm.MaxKeyspaceName+1) // longer than any name
		send(t, s, "POST", "/v1/keys", `{"keyspace":"`+long+`"}`).wantProblem(404, "keyspace_not_found")
		send(t, s, "POST", "/v1/keys", `{}`, "Content-Type: text/plain").wantProblem(415, "unsupported_media_type")
		send(t, s, "POST", "/v1/keys", strings.Repeat(" ", request.MaxBody+1)).wantProblem(413, "body_too_large")
		announced := httptest.NewRequest("POST", "/v1/keys", iotest.ErrReader(errors.New("read")))
		announced.ContentLength = request.MaxBody + 1
		sendRequest(t, s, announced).wantProblem(413, "body_too_large") // without reading the body
		unsized := httptest.NewRequest("POST", "/v1/keys", strings.NewReader(strings.Repeat(" ", request.MaxBody+1)))
		unsized.ContentLength = -1
		sendRequest(t, s, unsized).wantProblem(413, "body_too_large")
		wantUnasked(t, node)
		unsized = httptest.NewRequest("POST", "/v1/keys", strings.NewReader(""))
		unsized.ContentLength = -1
		sendRequest(t, s, unsized, "Content-Type: text/plain").wantStatus(201) // no body, no type
		send(t, s, "POST", "/v1/keys", `{}`+strings.Repeat(" ", request.MaxBody-2)).wantStatus(201)
	})
}

func TestReturnKeysRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, body := range []string{`{}`, ``, `{"receipt":"AQ"}`, `{"receipt":"AQ","keys":[]}`, `{"keys":["a"]}`, `{"receipt":"AQ","keys":"a"}`, `{"receipt":"AQ","keys":["a"],"x":1}`} {
			send(t, s, "POST", "/v1/keys/return", body).wantProblem(400, "invalid_request")
		}
		for _, r := range []string{"", "!", base64.StdEncoding.EncodeToString([]byte("\xff\xff"))} {
			send(t, s, "POST", "/v1/keys/return", `{"receipt":"`+r+`","keys":["a"]}`).wantProblem(400, "invalid_receipt")
		}
		wantUnasked(t, node)
	})
}

func TestCreateKeyspaceRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, body := range []string{
			`{}`, `{"name":"a"}`, `{"name":"a","alphabet":"digits","length":5}`, `{"name":"a","alphabet":"digits","length":-1}`,
			`{"name":"a","alphabet":"no!","length":9}`, `{"name":"a","alphabet":"digits","length":7,"prefix":"a/"}`,
			`{"name":"a","alphabet":"base62","length":7,"case_insensitive":true}`, `{"name":"a","alphabet":"base58","length":7,"case_insensitive":true}`,
			`{"name":"a","alphabet":"crockford32","length":7,"prefix":"v-","case_insensitive":true}`,
			`{"name":"a","alphabet":"abcde","length":9,"check":true}`, `{"name":"a","alphabet":"digits","length":7,"blocklist":["111"],"prefix":"111"}`,
		} {
			send(t, s, "POST", "/v1/keyspaces", body).wantProblem(400, "invalid_keyspace")
		}
		for _, body := range []string{``, `{"name":"a","alphabet":"digits","length":"7"}`, `{"name":"a","size":7}`,
			`{"name":"a","alphabet":"hex","length":7,"case_insensitive":"yes"}`, `{"name":"a","alphabet":"hex","length":7,"case_insensitive":1}`} {
			send(t, s, "POST", "/v1/keyspaces", body).wantProblem(400, "invalid_request")
		}
		send(t, s, "POST", "/v1/keyspaces", `{"name":"a","alphabet":"base62","length":7,"case_insensitive":true}`).
			wantProblem(400, "invalid_keyspace", "letters of both cases", "crockford32")
		wantUnasked(t, node)
	})
}

func TestUpdateKeyspaceRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, body := range []string{``, `{"grow":1}`, `{"grow":null}`, `{"length":9}`} {
			send(t, s, "PATCH", "/v1/keyspaces/default", body).wantProblem(400, "invalid_request")
		}
		for _, name := range []string{"%ff", strings.Repeat("a", fsm.MaxKeyspaceName+1)} { // the first name cannot be encoded in a log entry
			send(t, s, "PATCH", "/v1/keyspaces/"+name, `{"grow":true}`).wantProblem(404, "keyspace_not_found")
		}
		wantUnasked(t, node)
	})
}

func TestKeyRowsRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, query := range []string{"limit=0", "cursor=!", "cursor=eHg", "cursor=eC4x", "cursor=MS54"} {
			send(t, s, "GET", "/v1/keyspaces/default/unused?"+query, "").wantProblem(400, "invalid_request")
		}
		wantUnasked(t, node)
	})
}

func TestTermsOfCodesRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for body, detail := range map[string]string{
			`{"uses":0}`: "uses 0", fmt.Sprintf(`{"uses":%d}`, fsm.MaxUses+1): "want 1 to", `{"ttl":"1h","expires_at":"2100-01-01"}`: "not both",
			`{"ttl":"0s"}`: "1 millisecond", `{"label":"a\nb"}`: "label", `{"label":"` + strings.Repeat("a", fsm.MaxLabel+1) + `"}`: "label",
		} {
			send(t, s, "POST", "/v1/keys", body).wantProblem(400, "invalid_request", detail)
		}
		wantUnasked(t, node)
		send(t, s, "POST", "/v1/keys", `{"uses":2}`).wantProblem(409, "not_redeemable")
	})
}
