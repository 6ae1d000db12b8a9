package requests

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// atEnd is a reader that calls a function at the end of a request body.
type atEnd func() error

func (f atEnd) Read([]byte) (int, error) { return 0, f() }

// Uploading a backup may take an hour, and any other body a minute. The client must still
// be authorized at the end.
func TestARequestIsRefusedIfItsTokenIsRevokedMeanwhile(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		n := c.Node(c.WaitLeader())
		s, err := httpapi.New(httpapi.Config{Service: n, Auth: true})
		if err != nil {
			t.Fatal(err)
		}
		newToken := func() cluster.CreatedToken {
			token, err := n.CreateToken(harness.Patient(t), &pb.CreateToken{Role: pb.Role_ADMIN})
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		newToken() // a second token, because the last one cannot be revoked
		for _, row := range []struct {
			method, path, body string
			status             int
		}{
			{http.MethodPost, "/v1/keys", `{"count":3}`, 201},
			{http.MethodPost, "/v1/links", `{"url":"https://a.example/"}`, 201},
			{http.MethodPut, "/v1/cluster/snapshot", string(harness.MustBackup(t, n)), 200},
		} {
			for _, revoked := range []bool{false, true} {
				token := newToken()
				body := io.MultiReader(strings.NewReader(row.body), atEnd(func() error {
					time.Sleep(time.Second)
					if revoked {
						if o := n.RevokeToken(harness.Patient(t), token.ID, nil); o.Err != nil {
							return o.Err
						}
					}
					return io.EOF
				}))
				r := httptest.NewRequest(row.method, row.path, body)
				r.Header.Set("Authorization", "Bearer "+token.Text)
				w := httptest.NewRecorder()
				s.ServeHTTP(w, r)
				want := row.status
				if revoked {
					want = http.StatusUnauthorized
				}
				if w.Code != want {
					t.Errorf("%s, revoked %t: status %d, want %d: %s", row.path, revoked, w.Code, want, w.Body)
				}
			}
		}
	})
}
