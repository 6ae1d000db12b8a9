package httpapi

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// returnOf returns the body of a request that returns keys.
func returnOf(receipt string, keys ...string) string {
	body, _ := json.Marshal(map[string]any{"receipt": receipt, "keys": keys})
	return string(body)
}

// wantKeys checks the exact form of a response with keys.
func (e exchange) wantKeys(space string, count int) client.Keys {
	e.t.Helper()

	var taken client.Keys
	e.wantStatus(201).wantHeader("Content-Type", "application/json").decode(&taken)
	check.Equal(e.t, len(taken.Keys), count)
	check.NotEqual(e.t, taken.Receipt, "")
	e.wantBody(`{"keyspace":"` + space + `","keys":["` + strings.Join(taken.Keys, `","`) + `"],"receipt":"` + taken.Receipt + `"}` + "\n")
	return taken
}

func TestTakeKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		send(t, s, "POST", "/v1/keys", "").wantHeader("X-Kgs-Index", "").wantKeys("default", 1)
		send(t, s, "POST", "/v1/keyspaces", `{"name":"big","alphabet":"digits","length":12}`).wantStatus(201)
		send(t, s, "POST", "/v1/keys", `{"count":2,"keyspace":"big"}`).wantKeys("big", 2)

		// The receipt in the header is that of the keys in the text.
		text := send(t, s, "POST", "/v1/keys", `{"count":2}`, "Accept: text/plain").wantStatus(201).
			wantHeader("Content-Type", "text/plain; charset=utf-8")
		keys := strings.Fields(text.Body.String())
		text.wantBody(strings.Join(keys, "\n") + "\n")
		send(t, s, "POST", "/v1/keys/return", returnOf(text.Header().Get("X-Kgs-Receipt"), keys...)).wantBody(`{"returned":2}` + "\n")

		for _, accept := range []string{"*/*", "application/json, text/plain", "text/html", ""} {
			send(t, s, "POST", "/v1/keys", "", "Accept: "+accept).wantHeader("Content-Type", "application/json")
		}
		send(t, s, "POST", "/v1/keys", "", "Idempotency-Key: K").wantStatus(201).wantIndexOf(node)
		send(t, s, "POST", "/v1/keys", `{}`, "Content-Type: application/json; charset=utf-8").wantStatus(201)

		count := orShort(maxTake, 5000)
		send(t, s, "POST", "/v1/keys", fmt.Sprintf(`{"count":%d}`, count)).wantKeys("default", count)
	})
}

// scatteredNode has keys that were returned one by one, so its receipts are long.
type scatteredNode struct{ *testNode }

func (n scatteredNode) TakeKeys(ctx context.Context, r cluster.TakeRequest) (cluster.Keys, error) {
	keys, err := n.Node.TakeKeys(ctx, r)
	keys.Receipt = make([]byte, maxReceipt)
	return keys, err
}

// If a key space has blocked words, receipts can be too long for a header, and clients that refuse the
// response would lose the keys. Such requests must be refused before any keys are taken.
func TestNoReceiptIsTooLongForAHeader(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		send(t, s, "POST", "/v1/keyspaces", `{"name":"picky","alphabet":"digits","length":12,"blocklist":["123456789012"]}`).wantStatus(201)

		const tooMany = `{"keyspace":"picky","count":10001}`
		send(t, s, "POST", "/v1/keys", tooMany, "Accept: text/plain").wantProblem(406, "not_acceptable", "application/json", "10000")
		wantNoCall(t, node, "TakeKeys")
		send(t, s, "POST", "/v1/keys", tooMany).wantStatus(201)

		for _, body := range []string{`{"keyspace":"picky","count":10000}`, fmt.Sprintf(`{"count":%d}`, orShort(maxTake, 10_001))} {
			e := send(t, s, "POST", "/v1/keys", body, "Accept: text/plain").wantStatus(201)
			check.NotEqual(t, e.Header().Get("X-Kgs-Receipt"), "")
		}

		// Other long receipts cannot be predicted.
		s = newServer(t, scatteredNode{node})
		send(t, s, "POST", "/v1/keys", "", "Accept: text/plain").wantStatus(201).wantHeader("X-Kgs-Receipt", "")
		if size := send(t, s, "POST", "/v1/keys", "").wantStatus(201).Body.Len(); size < maxReceipt {
			t.Errorf("got %d bytes, want at least the %d of the receipt", size, maxReceipt)
		}
	})
}

func TestReturnKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		keys, receipt := node.take(3)
		send(t, s, "POST", "/v1/keys/return", returnOf(receipt, keys[:2]...)).wantStatus(200).
			wantBody(`{"returned":2}` + "\n").wantIndexOf(node)
		send(t, s, "POST", "/v1/keys/return", returnOf(receipt+"==", keys[2])).wantStatus(200) // padded on the way
		send(t, s, "POST", "/v1/keys/return", returnOf(receipt, keys[0])).wantProblem(409, "not_returnable").wantIndexOf(node)
	})
}

// returningNode takes back a number of keys, whatever they are, and then fails unless failure is nil.
type returningNode struct {
	*testNode
	count   int
	failure error
}

func (n returningNode) ReturnKeys(ctx context.Context, _ string, _ []byte, keys []string, _ *pb.IdempotencyKey) cluster.Outcome {
	err := cmp.Or(n.enter(ctx, "ReturnKeys"), n.failure)
	return cluster.Outcome{Count: min(n.count, len(keys)), Index: 9, Err: err}
}

func TestPartialReturnHasItsCount(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		for status, err := range map[int]error{409: fsm.ErrNotReturnable, 504: fsm.ErrOutcomeUnknown} {
			s := newServer(t, returningNode{testNode: node, count: 1, failure: err})
			send(t, s, "POST", "/v1/keys/return", returnOf("AQ", "a", "b")).wantStatus(status).wantText(`"returned":1`)
		}
	})
}

// All keys of one request can be returned in one request, whatever their length and number of leases. Only a
// few such bodies are in memory at the same time.
func TestReturnManyLongKeys(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, returningNode{testNode: node, count: maxTake})
		keys := strings.Repeat(`"`+strings.Repeat("k", paths.MaxKey)+`", `, maxTake-1) + `"k"`
		receipt := strings.Repeat("A", base64.RawURLEncoding.EncodedLen(maxTake*fsm.ReceiptSize/4))
		body := `{"receipt":"` + receipt + `","keys":[` + keys + `]}`
		send(t, s, "POST", "/v1/keys/return", body).wantStatus(200).wantBody(`{"returned":100000}` + "\n")
		send(t, s, "POST", "/v1/keys/return", strings.Repeat(" ", maxReturnBody+1)).wantProblem(413, "body_too_large")
		takeAll(s.capacity.returns)
		node.asked()
		send(t, s, "POST", "/v1/keys/return", body, "X-Kgs-Timeout: 1ms").wantProblem(503, "busy")
		wantUnasked(t, node)
		send(t, s, "POST", "/v1/keys/return", `{"receipt":"AQ","keys":["k"]}`).wantStatus(200)
	})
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
		send(t, newFakeServer(t, node), "GET", "/v1/keys/aB3xZ9?keyspace=&consistency=local", "").wantStatus(200).
			wantBody(`{"key":"aB3xZ9","keyspace":"default",` + c.want + "}\n")
		if args := node.Asked()[0].(fakenode.Call).Args; args[0] != cluster.Local || args[2] != "aB3xZ9" {
			t.Errorf("asked for %v, want a local read of aB3xZ9", args)
		}
	}
	for p, name := range map[pb.Purpose]string{pb.Purpose_ALIAS: "alias", pb.Purpose_BLOCKED: "blocked", pb.Purpose_RETURNED: "returned"} {
		e := send(t, newFakeServer(t, &fakenode.Node{State: fsm.KeyState{Row: &pb.Used{Purpose: p}}}), "GET", "/v1/keys/aB3xZ9", "")
		check.Contains(t, e.Body.String(), `"purpose":"`+name+`"`)
	}
	node := &fakenode.Node{}
	s := newFakeServer(t, node)
	for _, key := range []string{".ab", "a%2Fb", "%20", strings.Repeat("a", 65)} {
		send(t, s, "GET", "/v1/keys/"+key, "").wantProblem(404, "not_in_keyspace")
	}
	send(t, s, "GET", "/v1/keys/aB3xZ9?consistency=x", "").wantProblem(400, "invalid_request")
	wantFakeUnasked(t, node)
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
	s := newFakeServer(t, node)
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
	send(t, s, "GET", "/v1/keyspaces/default", "").wantText(`,"growth_blocked":"why"}`)
}

func TestUpdateKeyspace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for body, want := range map[string]*pb.UpdateKeyspace{
			`{"grow":false}`: {Keyspace: "default", Grow: new(bool)}, `{"require_receipt":false}`: {Keyspace: "default", RequireReceipt: new(bool)}, `{}`: {Keyspace: "default"},
		} {
			send(t, s, "PATCH", "/v1/keyspaces/default", body, "Idempotency-Key: k"+body).wantStatus(200).wantIndexOf(node)
			args := node.argsOf("UpdateKeyspace")
			check.DeepEqual(t, args[0].(*pb.UpdateKeyspace), want)
			check.Equal(t, args[1].(*pb.IdempotencyKey).Key, "k"+body)
		}
		send(t, s, "PATCH", "/v1/keyspaces/nope", `{"grow":true}`).wantProblem(404, "keyspace_not_found")
	})
}

func TestCreateKeyspace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		body := `{"name":"vouchers","alphabet":"crockford32","length":10,"prefix":"V-","check":true,"blocklist":["Fab"],"grow":true}`
		e := send(t, s, "POST", "/v1/keyspaces", body, "Idempotency-Key: k").wantStatus(201).wantIndexOf(node)
		e.wantBody(`{"name":"vouchers","alphabet":"0123456789ABCDEFGHJKMNPQRSTVWXYZ","length":10,"prefix":"V-","check":true,"blocked_words":1,` +
			`"size":1125899906842624,"issued":0,"left":1125899906842624,"burned":0,"excluded":0,"blocked":0,"aliases":0,` +
			`"generated":0,"unused":0,"used":0,"returned":0,"buffered":0,"lost":0,"rate":0,"exhausted_in_seconds":null,"grows":true}` + "\n")

		args := node.argsOf("CreateKeyspace")
		grow := true
		want := &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:      "vouchers",
			Blocklist: []string{"fab"},
			Grow:      &grow,
			Alphabet:  keyspace.Alphabets["crockford32"],
			Length:    10,
			Prefix:    "V-",
			Check:     true,
		}}
		check.DeepEqual(t, args[0].(*pb.CreateKeyspace), want)
		check.Equal(t, args[1].(*pb.IdempotencyKey).Key, "k")
		for err, code := range map[error]string{
			fsm.ErrKeyspaceExists: "keyspace_exists", fsm.ErrKeyspacesMeet: "keyspaces_meet", fsm.ErrTooManyKeyspaces: "too_many_keyspaces",
		} {
			node.err = err
			send(t, s, "POST", "/v1/keyspaces", body).wantProblem(409, code)
		}
		node.err = fsm.ErrInvalidKeyspace
		send(t, s, "POST", "/v1/keyspaces", body).wantProblem(400, "invalid_keyspace")
	})
}

func TestCreateCaseInsensitiveKeyspace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		body := `{"name":"codes","alphabet":"lowercase","length":5,"case_insensitive":true}`
		send(t, s, "POST", "/v1/keyspaces", body).wantStatus(201).
			wantBody(`{"name":"codes","alphabet":"abcdefghijklmnopqrstuvwxyz","length":5,"case_insensitive":true,` +
				`"size":11881376,"issued":0,"left":11881376,"burned":0,"excluded":0,"blocked":0,"aliases":0,` +
				`"generated":0,"unused":0,"used":0,"returned":0,"buffered":0,"lost":0,"rate":0,"exhausted_in_seconds":null}` + "\n")
		want := keyspace.Space{Alphabet: keyspace.Alphabets["lowercase"], Length: 5, CaseInsensitive: true}
		check.Equal(t, fsm.SpaceOf(node.argsOf("CreateKeyspace")[0].(*pb.CreateKeyspace).Keyspace), want)
	})
}

func TestKeyRows(t *testing.T) {
	node := &fakenode.Node{Rows: []cluster.KeyRow{
		{Length: 6, KeyRow: fsm.KeyRow{Run: keyspace.Run{From: 0, To: 10}, Used: &pb.Used{Lease: 1, Node: "n1"}}},
		{Length: 7, KeyRow: fsm.KeyRow{Run: keyspace.Run{From: 12, To: 13}, Used: &pb.Used{Purpose: pb.Purpose_ALIAS}}},
	}}
	s := newFakeServer(t, node)
	send(t, s, "GET", "/v1/keyspaces/default/used?limit=1", "").wantStatus(200).
		wantBody(`{"keyspace":"default","rows":[{"length":6,"from_position":0,"to_position":10,"count":10,"purpose":"lease",` +
			`"lease":{"id":"1","node":"n1","term":0,"index":0,"time":"1970-01-01T00:00:00.000Z"}}],"next_cursor":"Ny4xMg"}` + "\n")
	e := send(t, s, "GET", "/v1/keyspaces/default/used?limit=1&cursor=Ny4xMg", "").wantStatus(200)
	e.wantText(`"from_position":12`, `"next_cursor":null`)
	send(t, s, "GET", "/v1/keyspaces/default/used?cursor=MTI", "").wantStatus(200) // older cursors contain no length
	if args := node.Asked()[2].(fakenode.Call).Args; args[3] != (cluster.KeyPlace{Position: 12}) {
		t.Errorf("asked for %v, want the position 12", args)
	}
	node.Rows[0].Used = nil
	send(t, s, "GET", "/v1/keyspaces/default/unused?limit=1", "").wantStatus(200).
		wantBody(`{"keyspace":"default","rows":[{"length":6,"from_position":0,"to_position":10,"count":10}],"next_cursor":"Ny4xMg"}` + "\n")
	send(t, s, "GET", "/v1/keyspaces/default/unused?consistency=no", "").wantProblem(400, "invalid_request")
}
