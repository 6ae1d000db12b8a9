package httpapi

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestATakeReportsItsExpiry(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		const body = `{"keyspace":"gifts","ttl":"6m"}`
		first := s.send("POST /v1/keys", body, s.admin, "Idempotency-Key: k").wantStatus(201)
		first.wantText(`"expires_at":"2000-`)
		time.Sleep(time.Minute)
		s.send("POST /v1/keys", body, s.admin, "Idempotency-Key: k").wantBody(first.Body.String())

		text := s.send("POST /v1/keys", `{"keyspace":"gifts","expires_at":"2099-01-31T00:00:00Z"}`, s.admin, "Accept: text/plain")
		if got, want := text.Header().Get("X-Kgs-Expires-At"), "2099-01-31T00:00:00.000Z"; got != want {
			t.Errorf("X-Kgs-Expires-At is %q, want %q", got, want)
		}
		if got := s.take("").ExpiresAt; !got.IsZero() {
			t.Errorf("codes without terms expire at %v, want never", got)
		}
	})
}

func TestAnAdminChangesTheExpiryOfATake(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		taken := s.take(`,"count":2,"ttl":"10s"`)
		wantEverywhere := func(state string, expiresAt time.Time) {
			t.Helper()
			for _, node := range s.Up() {
				got, err := s.client(node).Verify(t.Context(), "gifts", taken.Keys[0])
				if err != nil || got.State != state || !got.ExpiresAt.Equal(expiresAt) {
					t.Errorf("%s: got %+v (%v), want %s with the expiry %v", node, got, err, state, expiresAt)
				}
			}
		}
		update := func(changes client.TakeChanges) time.Time {
			t.Helper()
			got, err := s.client("n2").UpdateTake(t.Context(), "gifts", taken.Take, changes)
			if err != nil || got.Take != taken.Take || got.Codes != 2 || got.ExpiresAt.IsZero() != changes.NoExpiry {
				t.Fatalf("UpdateTake(%+v) = %+v, %v, want the take %s with 2 codes", changes, got, err, taken.Take)
			}
			return got.ExpiresAt
		}

		time.Sleep(10 * time.Second)
		wantEverywhere(client.StateExpired, taken.ExpiresAt)
		wantEverywhere(client.StateValid, update(client.TakeChanges{NoExpiry: true}))

		soon := update(client.TakeChanges{TTL: 10 * time.Second})
		wantEverywhere(client.StateValid, soon)
		time.Sleep(10 * time.Second) // nobody writes, so the cluster's clock stands still
		wantEverywhere(client.StateExpired, soon)

		patch := "PATCH /v1/keyspaces/gifts/takes/" + taken.Take
		for _, body := range []string{`{}`, `{"expires_at":null}`, `{"ttl":"0s"}`, `{"ttl":"1h","expires_at":""}`} {
			s.send(patch, body).wantProblem(400, "invalid_request")
		}
		s.send(patch, `{"expires_at":"`+strictjson.FormatTime(soon.UnixMilli())+`"}`).wantProblem(400, "invalid_times")
		s.send(patch+"x", `{"ttl":"1h"}`).wantProblem(404, "take_not_found")
		s.send("PATCH /v1/keyspaces/default/takes/1", `{"ttl":"1h"}`).wantProblem(409, "not_redeemable")

		s.send("POST /v1/codes/revoke", `{"keyspace":"gifts","take":"`+taken.Take+`"}`).wantStatus(200)
		s.send(patch, `{"ttl":"1h"}`).wantProblem(410, "code_revoked")
	})
}

func TestATakeStartsWhileNobodyWrites(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		start := strictjson.FormatTime(time.Now().Add(10 * time.Second).UnixMilli())
		field := `"not_before":"` + start + `"`
		s.send("POST /v1/keys", `{"keyspace":"gifts","ttl":"5s",`+field+`}`).wantProblem(400, "invalid_times")
		s.send("POST /v1/keys", `{"keyspace":"gifts","not_before":"soon"}`).wantProblem(400, "invalid_request")
		s.send("POST /v1/keys", `{`+field+`}`).wantProblem(409, "not_redeemable")

		text := s.send("POST /v1/keys", `{"keyspace":"gifts",`+field+`}`, s.admin, "Accept: text/plain")
		check.Equal(t, text.Header().Get("X-Kgs-Not-Before"), start)
		taken := s.take("," + field)
		check.Equal(t, strictjson.FormatTime(taken.NotBefore.UnixMilli()), start)
		s.send("GET /v1/keyspaces/gifts/takes", "").wantText(field)

		code := taken.Keys[0]
		s.about("verify", code, "").wantText(field)
		s.about("verify", code, "").wantText(`"state":"not_yet"`)
		s.about("redeem", code, order).wantProblem(409, "code_not_yet")

		time.Sleep(10 * time.Second)
		s.about("verify", code, "").wantText(`"state":"valid"`)
		s.about("redeem", code, order).wantStatus(200)
	})
}

func TestAnAdminPausesATake(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		taken := s.take(`,"expires_at":"2099-01-31T00:00:00Z"`)
		patch := "PATCH /v1/keyspaces/gifts/takes/" + taken.Take
		s.send(patch, `{"not_before":null}`).wantProblem(400, "invalid_request")
		s.send(patch, `{"not_before":"2099-01-31"}`).wantProblem(400, "invalid_times")

		const start = `"not_before":"2098-01-01T00:00:00.000Z"`
		for request, body := range map[string]string{patch: `{"expires_at":"2099-01-31"}`, "POST /v1/keys": `{"keyspace":"gifts","expires_at":"2099-01-31"}`} {
			s.send(request, body).wantProblem(400, "invalid_request", "2099-02-01T00:00:00Z to include", "2099-01-31T00:00:00Z to exclude")
		}
		s.send(patch, `{"not_before":"2098-01-01"}`).wantText(start + `,"expires_at":"2099-01-31`)
		s.send(patch, `{"expires_at":"2100-01-31T00:00:00Z"}`).wantText(start + `,"expires_at":"2100-01-31`)
		s.about("redeem", taken.Keys[0], order).wantProblem(409, "code_not_yet")

		s.send(patch, `{"not_before":""}`).wantText(`"codes":1,"expires_at":"2100-01-31`)
		s.about("redeem", taken.Keys[0], order).wantStatus(200)
	})
}
