package keys

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

func serve(t *testing.T, node *fakenode.Node) *apitest.API {
	api := apitest.New(t, node)
	h := &Handler{
		Node:    apitest.Complete(node),
		Access:  api.Access,
		Gate:    &admission.Gate{Access: api.Access, Sending: limits.NewBudget(0)},
		Takes:   limits.NewSlots(1, "takes"),
		Returns: limits.NewSlots(1, "returns"),
	}
	api.Handle("POST /v1/keys", h.Take)
	api.Handle("POST /v1/keys/return", h.Return)
	api.Handle("POST /v1/keyspaces", h.CreateSpace)
	api.Handle("PATCH /v1/keyspaces/:name", h.UpdateSpace)
	api.Handle("GET /v1/keyspaces/:name/unused", h.UnusedRows)
	return api
}

func TestTakeKeysRefusals(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, body := range []string{`{"count":0}`, `{"count":-1}`, `{"count":100001}`, `{"count":1.5}`, `{"count":"1"}`, `{"n":1}`, `{"keyspace":1}`, `x`, `{}{}`, `{"count":1e99}`} {
		api.Send("POST", "/v1/keys", body).WantProblem(400, "invalid_request")
	}
	long := strings.Repeat("a", fsm.MaxKeyspaceName+1) // longer than any name
	api.Send("POST", "/v1/keys", `{"keyspace":"`+long+`"}`).WantProblem(404, "keyspace_not_found")
	api.Send("POST", "/v1/keys", `{}`, "Content-Type: text/plain").WantProblem(415, "unsupported_media_type")
	api.Send("POST", "/v1/keys", strings.Repeat(" ", request.MaxBody+1)).WantProblem(413, "body_too_large")
	announced := httptest.NewRequest("POST", "/v1/keys", iotest.ErrReader(errors.New("read")))
	announced.ContentLength = request.MaxBody + 1
	api.Do(announced).WantProblem(413, "body_too_large") // without reading the body
	unsized := httptest.NewRequest("POST", "/v1/keys", strings.NewReader(strings.Repeat(" ", request.MaxBody+1)))
	unsized.ContentLength = -1
	api.Do(unsized).WantProblem(413, "body_too_large")
	api.WantUnasked()
	unsized = httptest.NewRequest("POST", "/v1/keys", strings.NewReader(""))
	unsized.ContentLength = -1
	api.Do(unsized, "Content-Type: text/plain").WantStatus(201) // no body, no type
	api.Send("POST", "/v1/keys", `{}`+strings.Repeat(" ", request.MaxBody-2)).WantStatus(201)
}

func TestReturnKeysRefusals(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, body := range []string{`{}`, ``, `{"receipt":"AQ"}`, `{"receipt":"AQ","keys":[]}`, `{"keys":["a"]}`, `{"receipt":"AQ","keys":"a"}`, `{"receipt":"AQ","keys":["a"],"x":1}`} {
		api.Send("POST", "/v1/keys/return", body).WantProblem(400, "invalid_request")
	}
	for _, r := range []string{"", "!", base64.StdEncoding.EncodeToString([]byte("\xff\xff"))} {
		api.Send("POST", "/v1/keys/return", `{"receipt":"`+r+`","keys":["a"]}`).WantProblem(400, "invalid_receipt")
	}
	api.WantUnasked()
}

func TestCreateKeyspaceRefusals(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, body := range []string{
		`{}`, `{"name":"a"}`, `{"name":"a","alphabet":"digits","length":5}`, `{"name":"a","alphabet":"digits","length":-1}`,
		`{"name":"a","alphabet":"no!","length":9}`, `{"name":"a","alphabet":"digits","length":7,"prefix":"a/"}`,
		`{"name":"a","alphabet":"base62","length":7,"case_insensitive":true}`, `{"name":"a","alphabet":"base58","length":7,"case_insensitive":true}`,
		`{"name":"a","alphabet":"crockford32","length":7,"prefix":"v-","case_insensitive":true}`,
		`{"name":"a","alphabet":"abcde","length":9,"check":true}`, `{"name":"a","alphabet":"digits","length":7,"blocklist":["111"],"prefix":"111"}`,
	} {
		api.Send("POST", "/v1/keyspaces", body).WantProblem(400, "invalid_keyspace")
	}
	for _, body := range []string{``, `{"name":"a","alphabet":"digits","length":"7"}`, `{"name":"a","size":7}`,
		`{"name":"a","alphabet":"hex","length":7,"case_insensitive":"yes"}`, `{"name":"a","alphabet":"hex","length":7,"case_insensitive":1}`} {
		api.Send("POST", "/v1/keyspaces", body).WantProblem(400, "invalid_request")
	}
	api.Send("POST", "/v1/keyspaces", `{"name":"a","alphabet":"base62","length":7,"case_insensitive":true}`).
		WantProblem(400, "invalid_keyspace", "letters of both cases", "crockford32")
	api.WantUnasked()
}

func TestUpdateKeyspaceRefusals(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, body := range []string{``, `{"grow":1}`, `{"grow":null}`, `{"length":9}`} {
		api.Send("PATCH", "/v1/keyspaces/default", body).WantProblem(400, "invalid_request")
	}
	for _, name := range []string{"%ff", strings.Repeat("a", fsm.MaxKeyspaceName+1)} { // the first name cannot be encoded in a log entry
		api.Send("PATCH", "/v1/keyspaces/"+name, `{"grow":true}`).WantProblem(404, "keyspace_not_found")
	}
	api.WantUnasked()
}

func TestKeyRowsRefusals(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, query := range []string{"limit=0", "cursor=!", "cursor=eHg", "cursor=eC4x", "cursor=MS54"} {
		api.Send("GET", "/v1/keyspaces/default/unused?"+query, "").WantProblem(400, "invalid_request")
	}
	api.WantUnasked()
}

func TestTermsOfCodes(t *testing.T) {
	for body, want := range map[string]cluster.CodeTerms{
		`{"label":"spring","uses":3,"ttl":"2d"}`: {Label: "spring", Uses: 3, TTL: 48 * time.Hour},
		`{"expires_at":"1970-01-02"}`:            {ExpiresAt: 86_400_000},
	} {
		take := cluster.TakeRequest{Count: 1}
		if err := decodeKeyRequest([]byte(body), &take); err != nil || take.Terms != want {
			t.Errorf("%s: got %+v, %v; want %+v", body, take.Terms, err, want)
		}
	}
	api := serve(t, &fakenode.Node{})
	for body, detail := range map[string]string{
		`{"uses":0}`: "uses 0", fmt.Sprintf(`{"uses":%d}`, fsm.MaxUses+1): "want 1 to", `{"ttl":"1h","expires_at":"2100-01-01"}`: "not both",
		`{"ttl":"0s"}`: "1 millisecond", `{"label":"a\nb"}`: "label", `{"label":"` + strings.Repeat("a", fsm.MaxLabel+1) + `"}`: "label",
	} {
		api.Send("POST", "/v1/keys", body).WantProblem(400, "invalid_request", detail)
	}
	api.WantUnasked()
	api.Send("POST", "/v1/keys", `{"uses":2}`).WantProblem(409, "not_redeemable") // the fake ignores terms
}

// The fast path copies eight bytes at once, whatever the length of the keys.
func TestAppendEach(t *testing.T) {
	for length := 1; length <= 10; length++ {
		for count := 1; count <= 10; count++ {
			keys, want := cluster.Keys{Length: length}, "before"
			for i := range count {
				key := keyspace.Base62[i:][:length]
				keys.Bytes, want = append(keys.Bytes, key...), want+key+`","`
			}
			if got := appendEach([]byte("before"), keys, `","`); string(got) != want {
				t.Errorf("%d keys of length %d: got %s, want %s", count, length, got, want)
			}
		}
	}
}
