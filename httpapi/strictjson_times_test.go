package httpapi

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Every accepted time can be returned and sent again. Databases west of Greenwich often store "forever" as a
// time that is in the year 10000 in UTC, which RFC 3339 does not allow.
func TestTimesAtTheEnds(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		for text, want := range map[string]string{
			"9999-12-31T23:59:59-05:00": "9999-12-31T23:59:59.999Z",
			"9999-12-31T23:59:59Z":      "9999-12-31T23:59:59.000Z",
			"1970-01-01T00:00:00+05:00": "1970-01-01T00:00:00.001Z",
			"1970-01-01T00:00:00Z":      "1970-01-01T00:00:00.001Z",
		} {
			for range 2 {
				send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","not_before":"`+text+`"}`).wantStatus(201).
					wantText(`"not_before":"` + want + `"`)
				text = want
			}
		}
	})
}

// Earlier versions stored such times because they did not convert them to UTC.
func TestStoredTimesCanBeRead(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		end := time.Date(10000, 1, 1, 4, 59, 59, 0, time.UTC).UnixMilli()
		node := nodeWith(t, linksByKey{"abc": {
			Url:       "https://a.example/",
			NotBefore: -18_000_000,
			ExpiresAt: end,
		}})
		s := newServer(t, node)
		var link struct {
			From time.Time `json:"not_before"`
			To   time.Time `json:"expires_at"`
		}
		if err := json.Unmarshal(send(t, s, "GET", "/v1/links/abc", "").wantStatus(200).Body.Bytes(), &link); err != nil {
			t.Fatal(err)
		}
		if link.From.Year() != 1970 || link.To.Year() != 9999 {
			t.Errorf("got %v, want the years 1970 and 9999", link)
		}
		send(t, s, "GET", "/abc", "").wantStatus(302)
	})
}

// Every route accepts days in a duration, and a date for a time.
func TestDaysAndDates(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}}))
		webhook := send(t, s, "POST", "/v1/webhooks", `{"url":"https://a.example/"}`).wantStatus(201).member("id")

		for _, tt := range []struct{ method, path, body, want string }{
			{"POST", "/v1/links", `{"url":"https://a.example/","ttl":"90d"}`, ""},
			{"POST", "/v1/links", `{"url":"https://a.example/","not_before":"2027-01-31"}`, `"not_before":"2027-01-31T00:00:00.000Z"`},
			{"POST", "/v1/links", `{"url":"https://a.example/","rules":[{"url":"https://b.example/","from":"2027-01-31"}]}`, ""},
			{"PATCH", "/v1/links/abc", `{"expires_at":"2027-01-31"}`, ""},
			{"GET", "/v1/links?created_since=2026-01-31&created_before=2027-01-31", "", ""},
			{"POST", "/v1/links/bulk/update", `{"created_before":"2027-01-31","ttl":"2w","dry_run":true}`, ""},
			{"GET", "/v1/visits?since=1999-12-01", "", ""},
			{"POST", "/v1/tokens", `{"role":"read","ttl":"90d"}`, ""},
			{"POST", "/v1/webhooks", `{"url":"https://a.example/","visits_interval":"1d"}`, ""},
			{"POST", "/v1/webhooks/" + webhook + "/rotate", `{"overlap":"7d"}`, ""},
		} {
			send(t, s, tt.method, tt.path, tt.body).wantSuccess().wantText(tt.want)
		}
	})
}
