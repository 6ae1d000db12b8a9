package httpapi

import (
	"context"
	"encoding/base64"
	"reflect"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
)

const receipt = "AXJlY2VpcHT__g" // base64url of fakenode.Receipt

func TestTakeKeys(t *testing.T) {
	s := newServer(t, &fakenode.Node{})
	one := `{"keyspace":"default","keys":["k00000"],"receipt":"` + receipt + `"}` + "\n"
	send(t, s, "POST", "/v1/keys", "").wantStatus(201).wantBody(one).wantHeader("Content-Type", "application/json").wantHeader("X-Kgs-Index", "")
	send(t, s, "POST", "/v1/keys", `{"count":2,"keyspace":"big"}`).wantStatus(201).
		wantBody(`{"keyspace":"big","keys":["k00001","k00002"],"receipt":"` + receipt + `"}` + "\n")
	send(t, s, "POST", "/v1/keys", `{"count":2}`, "Accept: text/plain").wantStatus(201).wantBody("k00003\nk00004\n").
		wantHeader("X-Kgs-Receipt", receipt).wantHeader("Content-Type", "text/plain; charset=utf-8")
	for _, accept := range []string{"*/*", "application/json, text/plain", "text/html", ""} {
		send(t, s, "POST", "/v1/keys", "", "Accept: "+accept).wantHeader("Content-Type", "application/json")
	}
	send(t, s, "POST", "/v1/keys", "", "Idempotency-Key: K").wantStatus(201).wantHeader("X-Kgs-Index", "7")
	e := send(t, s, "POST", "/v1/keys", `{"count":100000}`).wantStatus(201)
	n := strings.Count(e.Body.String(), `"k`) - 2 // "keyspace" and "keys" match too
	if n != 100_000 {
		t.Errorf("%d keys", n)
	}
	send(t, s, "POST", "/v1/keys", `{}`, "Content-Type: application/json; charset=utf-8").wantStatus(201)
}

// If a key space has blocked words, receipts can be too long for a header, and clients that refuse the
// response would lose the keys. Such requests must be refused before any keys are taken.
func TestNoReceiptIsTooLongForAHeader(t *testing.T) {
	node := &fakenode.Node{Spaces: []cluster.KeyspaceStats{{Name: "default"}, {Name: "picky", Blocked: 1}}}
	s := newServer(t, node)
	many, most := `{"keyspace":"picky","count":10000}`, `{"keyspace":"picky","count":10001}`
	send(t, s, "POST", "/v1/keys", most, "Accept: text/plain").wantProblem(406, "not_acceptable", "application/json", "10000")
	for _, asked := range node.Asked() {
		if asked.(fakenode.Call).Method == "TakeKeys" {
			t.Error("keys were taken")
		}
	}
	send(t, s, "POST", "/v1/keys", most).wantStatus(201)
	send(t, s, "POST", "/v1/keys", many, "Accept: text/plain").wantStatus(201).wantHeader("X-Kgs-Receipt", receipt)
	send(t, s, "POST", "/v1/keys", `{"count":100000}`, "Accept: text/plain").wantStatus(201).wantHeader("X-Kgs-Receipt", receipt)

	// Keys that were returned one by one also lead to long receipts, which cannot be predicted.
	node.Receipt = strings.Repeat("r", maxReceipt)
	send(t, s, "POST", "/v1/keys", "", "Accept: text/plain").wantStatus(201).wantHeader("X-Kgs-Receipt", "")
	if e := send(t, s, "POST", "/v1/keys", "").wantStatus(201); e.Body.Len() < maxReceipt {
		t.Errorf("only %d bytes", e.Body.Len())
	}
}

func TestReturnKeys(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	send(t, s, "POST", "/v1/keys/return", `{"receipt":"`+receipt+`","keys":["k00000","k00001"]}`).wantStatus(200).
		wantBody(`{"returned":2}`+"\n").wantHeader("X-Kgs-Index", "9")
	if args := node.Asked()[0].(fakenode.Call).Args; args[1] != fakenode.Receipt {
		t.Errorf("asked for %q", args)
	}
	send(t, s, "POST", "/v1/keys/return", `{"receipt":"AQ==","keys":["a"]}`).wantStatus(200) // padded on the way
	node.Err = fsm.ErrNotReturnable
	send(t, s, "POST", "/v1/keys/return", `{"receipt":"AQ","keys":["a"]}`).wantProblem(409, "not_returnable").wantHeader("X-Kgs-Index", "9")
}

// partlyReturning takes back one key, and then fails.
type partlyReturning struct {
	fakenode.Node
	err error
}

func (n *partlyReturning) ReturnKeys(context.Context, string, []byte, []string, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Count: 1, Index: 9, Err: n.err}
}

func TestPartialReturnHasItsCount(t *testing.T) {
	for status, err := range map[int]error{409: fsm.ErrNotReturnable, 504: fsm.ErrOutcomeUnknown} {
		e := send(t, serverWith(t, Config{Service: &partlyReturning{Node: fakenode.Node{Name: "n1"}, err: err}}), "POST", "/v1/keys/return", `{"receipt":"AQ","keys":["a","b"]}`).wantStatus(status)
		if !strings.Contains(e.Body.String(), `"returned":1`) {
			t.Error(e.Body)
		}
	}
}

// All keys of one request can be returned in one request, whatever their length and number of leases. Only a
// few such bodies are in memory at the same time.
func TestReturnManyLongKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	node := &fakenode.Node{}
	s := newServer(t, node)
	keys := strings.Repeat(`"`+strings.Repeat("k", paths.MaxKey)+`", `, maxTake-1) + `"k"`
	receipt := strings.Repeat("A", base64.RawURLEncoding.EncodedLen(maxTake*fsm.ReceiptSize/4))
	body := `{"receipt":"` + receipt + `","keys":[` + keys + `]}`
	send(t, s, "POST", "/v1/keys/return", body).wantStatus(200).wantBody(`{"returned":100000}` + "\n")
	send(t, s, "POST", "/v1/keys/return", strings.Repeat(" ", maxReturnBody+1)).wantProblem(413, "body_too_large")
	takeAll(s.capacity.returns)
	node.Asked()
	send(t, s, "POST", "/v1/keys/return", body, "X-Kgs-Timeout: 1ms").wantProblem(503, "busy")
	wantUnasked(t, node)
	send(t, s, "POST", "/v1/keys/return", `{"receipt":"AQ","keys":["k"]}`).wantStatus(200)
}

func TestInspectKey(t *testing.T) {
	row := &pb.Used{
		Purpose: pb.Purpose_LEASE,
		Lease:   1<<63 + 1,
		Node:    "n2",
		Term:    3,
		Index:   4,
		Time:    fakenode.Now.UnixMilli(),
	}
	lease := `"lease":{"id":"9223372036854775809","node":"n2","term":3,"index":4,"time":"2026-03-04T05:06:07.089Z"},`
	for _, c := range []struct {
		state fsm.KeyState
		want  string
	}{
		{fsm.KeyState{}, `"state":"ungenerated","link":false`},
		{fsm.KeyState{Unused: true}, `"state":"unused","link":false`},
		{fsm.KeyState{Row: row, Link: true}, `"state":"used","purpose":"lease",` + lease + `"link":true`},
	} {
		node := &fakenode.Node{State: c.state}
		send(t, newServer(t, node), "GET", "/v1/keys/aB3xZ9?keyspace=&consistency=local", "").wantStatus(200).
			wantBody(`{"key":"aB3xZ9","keyspace":"default",` + c.want + "}\n")
		if args := node.Asked()[0].(fakenode.Call).Args; args[0] != cluster.Local || args[2] != "aB3xZ9" {
			t.Errorf("asked for %v", args)
		}
	}
	for p, name := range map[pb.Purpose]string{pb.Purpose_ALIAS: "alias", pb.Purpose_BLOCKED: "blocked", pb.Purpose_RETURNED: "returned"} {
		e := send(t, newServer(t, &fakenode.Node{State: fsm.KeyState{Row: &pb.Used{Purpose: p}}}), "GET", "/v1/keys/aB3xZ9", "")
		if !strings.Contains(e.Body.String(), `"purpose":"`+name+`"`) {
			t.Errorf("%v: %s", p, e.Body)
		}
	}
	node := &fakenode.Node{}
	s := newServer(t, node)
	for _, key := range []string{".ab", "a%2Fb", "%20", strings.Repeat("a", 65)} {
		send(t, s, "GET", "/v1/keys/"+key, "").wantProblem(404, "not_in_keyspace")
	}
	send(t, s, "GET", "/v1/keys/aB3xZ9?consistency=x", "").wantProblem(400, "invalid_request")
	wantUnasked(t, node)
}

func TestKeyspaces(t *testing.T) {
	node := &fakenode.Node{Spaces: []cluster.KeyspaceStats{{
		Name:        "default",
		Alphabet:    "01",
		Length:      6,
		Size:        64,
		Generated:   3,
		Unused:      1,
		Used:        2,
		Rate:        1.5,
		Exhausted:   90e9,
		Issued:      2,
		Left:        44,
		Burned:      3,
		Excluded:    4,
		BlockedKeys: 5,
		Aliases:     6,
	}}}
	s := newServer(t, node)
	want := `{"name":"default","alphabet":"01","length":6,"size":64,"issued":2,"left":44,"burned":3,"excluded":4,"blocked":5,"aliases":6,` +
		`"generated":3,"unused":1,"used":2,"returned":0,"buffered":0,"lost":0,"rate":1.5,"exhausted_in_seconds":90}`
	send(t, s, "GET", "/v1/keyspaces", "").wantStatus(200).wantBody(`{"keyspaces":[` + want + "]}\n")
	send(t, s, "GET", "/v1/keyspaces/default", "").wantStatus(200).wantBody(want + "\n")
	send(t, s, "GET", "/v1/keyspaces/nope", "").wantProblem(404, "keyspace_not_found")
	send(t, s, "POST", "/v1/keyspaces", `{"name":"default","alphabet":"digits","length":6}`).wantStatus(200).wantBody(want + "\n")

	node.Spaces[0].Grows = true
	node.Spaces[0].Lengths = []cluster.LengthStats{{Length: 5, Size: 32, Used: 2}, {Length: 6, Size: 32, Unused: 1}}
	want = strings.TrimSuffix(want, "}") + `,"grows":true,"lengths":[{"length":5,"size":32,"unused":0,"used":2},{"length":6,"size":32,"unused":1,"used":0}]}`
	send(t, s, "GET", "/v1/keyspaces/default", "").wantStatus(200).wantBody(want + "\n")
	node.Spaces[0] = cluster.KeyspaceStats{Name: "default", GrowthBlocked: "why"}
	if e := send(t, s, "GET", "/v1/keyspaces/default", ""); !strings.Contains(e.Body.String(), `,"growth_blocked":"why"}`) {
		t.Error(e.Body)
	}
}

func TestUpdateKeyspace(t *testing.T) {
	node := &fakenode.Node{Spaces: []cluster.KeyspaceStats{{Name: "default"}}}
	s := newServer(t, node)
	for body, want := range map[string]cluster.KeyspaceChange{
		`{"grow":false}`: {Name: "default", Grow: new(bool)}, `{"require_receipt":false}`: {Name: "default", RequireReceipt: new(bool)}, `{}`: {Name: "default"},
	} {
		send(t, s, "PATCH", "/v1/keyspaces/default", body, "Idempotency-Key: k").wantStatus(200).wantHeader("X-Kgs-Index", "10")
		args := node.Asked()[0].(fakenode.Call).Args
		if !reflect.DeepEqual(args[0], want) || args[1].(*cluster.Idempotency).Key != "k" {
			t.Errorf("%s asks for %v", body, args)
		}
	}
	send(t, s, "PATCH", "/v1/keyspaces/nope", `{"grow":true}`).wantProblem(404, "keyspace_not_found")
}

func TestCreateKeyspace(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	body := `{"name":"vouchers","alphabet":"crockford32","length":10,"prefix":"V-","check":true,"blocklist":["Fab"],"grow":true}`
	e := send(t, s, "POST", "/v1/keyspaces", body, "Idempotency-Key: k").wantStatus(201)
	e.wantBody(`{"name":"vouchers","alphabet":"0123456789ABCDEFGHJKMNPQRSTVWXYZ","length":10,"prefix":"V-","check":true,"blocked_words":1,` +
		`"size":1125899906842624,"issued":0,"left":0,"burned":0,"excluded":0,"blocked":0,"aliases":0,` +
		`"generated":0,"unused":0,"used":0,"returned":0,"buffered":0,"lost":0,"rate":0,"exhausted_in_seconds":null}` + "\n")
	if e.Header().Get("X-Kgs-Index") != "9" {
		t.Errorf("headers %v", e.Header())
	}
	args := node.Asked()[0].(fakenode.Call).Args
	grow := true
	want := cluster.KeyspaceRequest{
		Name:      "vouchers",
		Blocklist: []string{"fab"},
		Grow:      &grow,
		Space:     keyspace.Space{Alphabet: keyspace.Alphabets["crockford32"], Length: 10, Prefix: "V-", Check: true},
	}
	if !reflect.DeepEqual(args[0], want) || args[1].(*cluster.Idempotency).Key != "k" {
		t.Errorf("asked for %v", args)
	}
	for err, code := range map[error]string{
		fsm.ErrKeyspaceExists: "keyspace_exists", fsm.ErrKeyspacesMeet: "keyspaces_meet", fsm.ErrTooManyKeyspaces: "too_many_keyspaces",
	} {
		send(t, newServer(t, &fakenode.Node{Err: err}), "POST", "/v1/keyspaces", body).wantProblem(409, code)
	}
	send(t, newServer(t, &fakenode.Node{Err: fsm.ErrInvalidKeyspace}), "POST", "/v1/keyspaces", body).wantProblem(400, "invalid_keyspace")

}

func TestCreateCaseInsensitiveKeyspace(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	body := `{"name":"codes","alphabet":"lowercase","length":5,"case_insensitive":true}`
	send(t, s, "POST", "/v1/keyspaces", body).wantStatus(201).
		wantBody(`{"name":"codes","alphabet":"abcdefghijklmnopqrstuvwxyz","length":5,"case_insensitive":true,` +
			`"size":11881376,"issued":0,"left":0,"burned":0,"excluded":0,"blocked":0,"aliases":0,` +
			`"generated":0,"unused":0,"used":0,"returned":0,"buffered":0,"lost":0,"rate":0,"exhausted_in_seconds":null}` + "\n")
	want := keyspace.Space{Alphabet: keyspace.Alphabets["lowercase"], Length: 5, CaseInsensitive: true}
	if got := node.Asked()[0].(fakenode.Call).Args[0].(cluster.KeyspaceRequest).Space; got != want {
		t.Errorf("asked for %+v", got)
	}
}

func TestKeyRows(t *testing.T) {
	node := &fakenode.Node{Rows: []cluster.KeyRow{
		{Length: 6, KeyRow: fsm.KeyRow{Run: keyspace.Run{From: 0, To: 10}, Used: &pb.Used{Lease: 1, Node: "n1"}}},
		{Length: 7, KeyRow: fsm.KeyRow{Run: keyspace.Run{From: 12, To: 13}, Used: &pb.Used{Purpose: pb.Purpose_ALIAS}}},
	}}
	s := newServer(t, node)
	send(t, s, "GET", "/v1/keyspaces/default/used?limit=1", "").wantStatus(200).
		wantBody(`{"keyspace":"default","rows":[{"length":6,"from_position":0,"to_position":10,"count":10,"purpose":"lease",` +
			`"lease":{"id":"1","node":"n1","term":0,"index":0,"time":"1970-01-01T00:00:00.000Z"}}],"next_cursor":"Ny4xMg"}` + "\n")
	e := send(t, s, "GET", "/v1/keyspaces/default/used?limit=1&cursor=Ny4xMg", "").wantStatus(200)
	if body := e.Body.String(); !strings.Contains(body, `"from_position":12`) ||
		!strings.Contains(body, `"next_cursor":null`) {
		t.Errorf("second page %s", body)
	}
	send(t, s, "GET", "/v1/keyspaces/default/used?cursor=MTI", "").wantStatus(200) // older cursors contain no length
	if args := node.Asked()[2].(fakenode.Call).Args; args[3] != (cluster.KeyPlace{Position: 12}) {
		t.Errorf("asked for %v", args)
	}
	node.Rows[0].Used = nil
	send(t, s, "GET", "/v1/keyspaces/default/unused?limit=1", "").wantStatus(200).
		wantBody(`{"keyspace":"default","rows":[{"length":6,"from_position":0,"to_position":10,"count":10}],"next_cursor":"Ny4xMg"}` + "\n")
	send(t, s, "GET", "/v1/keyspaces/default/unused?consistency=no", "").wantProblem(400, "invalid_request")
}
