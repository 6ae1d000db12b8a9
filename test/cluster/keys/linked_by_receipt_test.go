package keys

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// One token takes keys, for example to print them, and another one creates their links. In a key space that requires
// receipts, a token without the receipt cannot do that.
func TestOnlyTheReceiptGivesATakenKeyALink(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		n := c.Node(c.Followers(c.WaitLeader())[0])
		s, err := httpapi.New(httpapi.Config{Service: n, Auth: true})
		if err != nil {
			t.Fatal(err)
		}
		send := func(role pb.Role, method, path, body string, status int) (answer struct {
			Keys    []string
			Receipt string
			Require bool `json:"require_receipt"`
			Code    string
		}) {
			t.Helper()
			token, err := n.CreateToken(harness.Patient(t), &pb.CreateToken{Role: role})
			if err != nil {
				t.Fatal(err)
			}
			r := httptest.NewRequest(method, path, strings.NewReader(body))
			r.Header.Set("Authorization", "Bearer "+token.Text)
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			if w.Code != status {
				t.Fatalf("%s %s %s: status %d, want %d: %s", method, path, body, w.Code, status, w.Body)
			}
			_ = json.Unmarshal(w.Body.Bytes(), &answer) // a batch has several lines
			return answer
		}
		link := func(key, receipt string) string {
			return fmt.Sprintf(`{"url":"https://a.example/","key":%q%s}`, key, receipt)
		}
		for _, required := range []bool{true, false} {
			change := send(pb.Role_ADMIN, http.MethodPatch, "/v1/keyspaces/default", fmt.Sprintf(`{"require_receipt":%t}`, required), 200)
			if change.Require != required {
				t.Errorf("the key space is %+v, want Require = %v", change, required)
			}
			taken := send(pb.Role_KEYS, http.MethodPost, "/v1/keys", `{"count":3}`, 201)
			other := send(pb.Role_KEYS, http.MethodPost, "/v1/keys", `{"count":1}`, 201)
			wrong := send(pb.Role_WRITE, http.MethodPost, "/v1/links", link(taken.Keys[0], `,"receipt":"`+other.Receipt+`"`), 400)
			if want := "invalid_receipt"; wrong.Code != want {
				t.Errorf("a wrong receipt: got %s, want %q", wrong.Code, want)
			}
			proof := `,"receipt":"` + taken.Receipt + `"`
			if !required {
				send(pb.Role_WRITE, http.MethodPost, "/v1/links", link(taken.Keys[0], ""), 201)
				send(pb.Role_WRITE, http.MethodPost, "/v1/links", link(taken.Keys[1], proof), 201)
				continue
			}
			want := "receipt_required"
			if without := send(pb.Role_WRITE, http.MethodPost, "/v1/links", link(taken.Keys[0], ""), 403); without.Code != want {
				t.Errorf("no receipt: got %s, want %q", without.Code, want)
			}
			send(pb.Role_WRITE, http.MethodPost, "/v1/links", link(taken.Keys[0], proof), 201)
			send(pb.Role_WRITE, http.MethodPost, "/v1/links/batch", link(taken.Keys[1], proof)+"\n"+link(taken.Keys[2], proof), 200)
			for _, key := range taken.Keys {
				send(pb.Role_READ, http.MethodGet, "/v1/links/"+key, "", 200)
			}
		}
	})
}

func TestTheRefusalOfAnotherOwnersReceiptSaysSo(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		n := harness.Start(t, 1, nil).Node("n1")
		keys, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{Count: 1, Owner: "ann"})
		if err != nil {
			t.Fatal(err)
		}
		want := `other than "bob"`
		if err := n.ReturnKeys(harness.Patient(t), "bob", keys.Receipt, harness.List(keys), nil).Err; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	})
}

// Keys are printed before and after the last backup, and get their links after all nodes were lost.
func TestAReceiptOfALostClusterGivesALinkButNoReturn(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		lost := harness.Start(t, 1, nil).Node("n1")
		take := func() cluster.Keys {
			return check.Must(lost.TakeKeys(harness.Patient(t), cluster.TakeRequest{Count: 2}))
		}
		before := take()
		file := harness.MustBackup(t, lost)
		after := take()

		c := harness.Start(t, 3, nil)
		n := c.Node(c.Followers(c.WaitLeader())[0])
		harness.MustRestore(t, n, file)

		for _, taken := range []cluster.Keys{before, after} {
			keys := harness.List(taken)
			link := &pb.CreateLink{TakenKey: keys[0], ByWriter: true, Link: &pb.Link{Url: "https://a.example/"}}
			check.Error(t, harness.Create(harness.Patient(t), n, link, nil).Err)

			link = &pb.CreateLink{TakenKey: keys[0], ByWriter: true, Link: &pb.Link{Url: "https://a.example/"}, Receipt: taken.Receipt}
			check.NoError(t, harness.Create(harness.Patient(t), n, link, nil).Err)

			returned := n.ReturnKeys(harness.Patient(t), "", taken.Receipt, keys[1:], nil)
			check.ErrorIs(t, returned.Err, fsm.ErrInvalidReceipt)
		}
	})
}
