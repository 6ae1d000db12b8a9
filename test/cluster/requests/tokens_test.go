package requests

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// voucherCluster is a cluster with the key space gifts. Its follower has two front ends.
type voucherCluster struct {
	*harness.Cluster
	t                *testing.T
	leader, follower *cluster.Node
	open, guarded    http.Handler
}

func startVoucherCluster(t *testing.T) voucherCluster {
	c := voucherCluster{Cluster: harness.Start(t, 3, nil), t: t}
	c.WaitRegistered(t)
	c.WaitNewestCommands(t)
	c.leader = c.Node(c.WaitLeader())
	c.follower = c.Node(c.Followers(c.leader.ID())[0])
	c.open = check.Must(httpapi.New(httpapi.Config{Service: c.follower, Open: true}))
	c.guarded = check.Must(httpapi.New(httpapi.Config{Service: c.follower, Auth: true}))

	c.newToken(&pb.CreateToken{Role: pb.Role_ADMIN}) // the last admin token cannot be revoked
	gifts := `{"name":"gifts","alphabet":"crockford32","length":15,"redeemable":true}`
	check.Equal(t, c.send(c.open, "POST /v1/keyspaces", gifts, "", "").Code, http.StatusCreated)
	return c
}

// newToken returns a token that the follower knows.
func (c voucherCluster) newToken(op *pb.CreateToken) cluster.CreatedToken {
	token, err := c.follower.CreateToken(harness.Patient(c.t), op)
	check.NoError(c.t, err)
	return token
}

func (c voucherCluster) send(front http.Handler, route, body, token, idempotencyKey string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	if idempotencyKey != "" {
		r.Header.Set("Idempotency-Key", idempotencyKey)
	}

	w := httptest.NewRecorder()
	front.ServeHTTP(w, r)
	return w
}

// revokeUnnoticed revokes a token at the leader, and returns before the follower has heard of it.
func (c voucherCluster) revokeUnnoticed(token cluster.CreatedToken) {
	c.Net.Delay(c.leader.ID(), c.follower.ID(), harness.Heartbeat/4)
	check.NoError(c.t, c.leader.RevokeToken(harness.Patient(c.t), token.ID, nil).Err)
	check.Equal(c.t, c.follower.Machine().HasToken(token.ID, 0), true)
}

func TestALaggingFollowerGivesARevokedTokenNothing(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startVoucherCluster(t)
		var batch struct{ Keys []string }
		check.NoError(t, json.Unmarshal(c.send(c.open, "POST /v1/keys", `{"keyspace":"gifts"}`, "", "").Body.Bytes(), &batch))

		for _, tt := range []struct{ route, body string }{
			{"POST /v1/keys", ""},
			{"POST /v1/keys", `{"count":50000}`}, // more than the buffer has
			{"POST /v1/keys", `{"keyspace":"gifts"}`},
			{"POST /v1/codes/verify", `{"keyspace":"gifts","code":"` + batch.Keys[0] + `"}`},
			{"GET /v1/keyspaces/gifts/codes", ""},
			{"GET /v1/keyspaces/gifts/codes?consistency=local", ""},
			{"GET /v1/keyspaces/gifts/redemptions?consistency=local", ""},
			{"GET /v1/cluster/snapshot", ""},
			{"GET /v1/cluster/snapshot?consistency=local", ""},
			{"GET /v1/links", ""},
		} {
			token := c.newToken(&pb.CreateToken{Role: pb.Role_ADMIN})
			if got := c.send(c.guarded, tt.route, tt.body, token.Text, ""); got.Code/100 != 2 {
				t.Errorf("%s %s with a valid token: got %d %.200s", tt.route, tt.body, got.Code, got.Body)
			}

			c.revokeUnnoticed(token)
			if got := c.send(c.guarded, tt.route, tt.body, token.Text, ""); got.Code != http.StatusUnauthorized {
				t.Errorf("%s %s with a revoked token: got %d, want 401", tt.route, tt.body, got.Code)
			}
		}
	})
}

// A follower merges the requests for keys that wait together.
func TestARevokedTokenCostsOtherCallersNoKeys(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startVoucherCluster(t)
		take := func(ctx context.Context, token cluster.CreatedToken) error {
			_, err := c.follower.TakeKeys(cluster.WithToken(ctx, token.Text), cluster.TakeRequest{Count: 1})
			return err
		}
		ctx := harness.Patient(t)
		valid, revoked := c.newToken(&pb.CreateToken{Role: pb.Role_KEYS}), c.newToken(&pb.CreateToken{Role: pb.Role_KEYS})
		check.NoError(t, take(ctx, valid))
		c.revokeUnnoticed(revoked)

		errs := make([]error, 100)
		var callers sync.WaitGroup
		for i := range errs {
			callers.Go(func() { errs[i] = take(ctx, []cluster.CreatedToken{valid, revoked}[i%2]) })
		}
		callers.Wait()
		for i := 0; i < len(errs); i += 2 {
			check.NoError(t, errs[i])
			check.ErrorIs(t, errs[i+1], cluster.ErrRevoked)
		}

		// The check has not added a round trip. The time is virtual.
		start := time.Now()
		check.NoError(t, take(ctx, valid))
		check.Equal(t, int(time.Since(start)/(harness.Heartbeat/4)), 1)
	})
}

// While tokens are being turned on, a request and its retry may reach an open node and a guarded one.
func TestP5_ARetryWhileTokensAreTurnedOn(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startVoucherCluster(t)
		shop := c.newToken(&pb.CreateToken{Role: pb.Role_KEYS, Name: "shop", Keyspace: "gifts"}).Text
		writer := c.newToken(&pb.CreateToken{Role: pb.Role_WRITE}).Text
		const codes, link = `{"keyspace":"gifts","count":3}`, `{"url":"https://a.example/"}`

		// wantReplay sends a request through two front ends, with the token for each.
		wantReplay := func(first, second http.Handler, firstToken, secondToken, route, body string, withHeader bool) {
			t.Helper()
			key := rand.Text()
			body = strings.ReplaceAll(body, "KEY", key)
			if !withHeader {
				key = ""
			}

			original := c.send(first, route, body, firstToken, key)
			retry := c.send(second, route, body, secondToken, key)
			check.Equal(t, original.Code/100, 2)
			check.Equal(t, retry.Code, original.Code)
			check.Equal(t, retry.Header().Get("Idempotent-Replay"), "true")
		}

		for _, fronts := range [][2]http.Handler{{c.open, c.guarded}, {c.guarded, c.open}, {c.open, c.open}} {
			wantReplay(fronts[0], fronts[1], shop, shop, "POST /v1/keys", codes, true)
			wantReplay(fronts[0], fronts[1], writer, writer, "POST /v1/links", link, true)
			wantReplay(fronts[0], fronts[1], writer, writer, "POST /v1/links/batch", link, true)
			wantReplay(fronts[0], fronts[1], writer, writer, "POST /v1/links/batch", `{"url":"https://a.example/","idempotency_key":"KEY"}`, false)
		}

		// A program gets its token between two attempts, or has one that the cluster does not know.
		wantReplay(c.open, c.open, "", shop, "POST /v1/keys", codes, true)
		wantReplay(c.open, c.open, fsm.NewToken(), "junk", "POST /v1/keys", codes, true)

		// At the open node, the token limits nothing.
		wantReplay(c.open, c.open, shop, shop, "POST /v1/links", link, true)

		// Without a key space, the request means another one at each node. So the retry is refused.
		check.Contains(t, c.send(c.open, "POST /v1/keys", "", shop, "unnamed").Body.String(), `"keyspace":"default"`)
		check.Equal(t, c.send(c.guarded, "POST /v1/keys", "", shop, "unnamed").Code, http.StatusUnprocessableEntity)
	})
}
