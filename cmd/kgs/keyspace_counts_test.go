package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// serveKeyspace serves one key space as "default", and returns the URL.
func serveKeyspace(t *testing.T, space string) string {
	return clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/keyspaces":         clitest.Answer(200, `{"keyspaces":[`+space+`]}`),
		"GET /v1/keyspaces/default": clitest.Answer(200, space),
	})
}

func TestKeyspaceCounts(t *testing.T) {
	const space = `{"name":"default","alphabet":"ab","length":6,"size":64,"issued":8,"left":30,"burned":4,"excluded":5,` +
		`"blocked":6,"aliases":7,"generated":50,"unused":14,"used":36,"returned":1,"buffered":2,"lost":3,` +
		`"rate":0.0001,"exhausted_in_seconds":300000}`
	url := serveKeyspace(t, space)

	kgs.CheckOutput(t, url, []string{"keyspace", "list"}, ""+
		"NAME     ISSUED  LEFT  LASTS  LENGTH  SIZE  UNUSED  USED  BUFFERED  LOST  KEYS/S  EXHAUSTED\n"+
		"default  8       30    3d     6       64    14      36    2         3     0.0     in 3 days\n",
		`{"keyspaces":[`+space+"]}\n")
	kgs.CheckOutput(t, url, []string{"keyspace", "stats"}, `name          default
issued        8
left          30
lasts         3 days at 9 keys a day
alphabet      ab
length        6
size          64
generated     50
unused        14
used          36
  returned    1
  buffered    2
  lost        3
burned        4
excluded      5
blocked keys  6
aliases       7
sum           8 issued + 30 left (2 of them buffered) + 1 returned + 3 lost + 4 burned + 5 excluded + 6 blocked + 7 aliases = 64
keys/s        0.0
exhausted     in 3 days
`, space+"\n")
}

func TestKeyspaceBoundsAndWarnings(t *testing.T) {
	for _, tt := range []struct {
		name, fields         string
		list, stats, warning string
	}{
		{"over a quarter", `"issued":749,"left":251`, "default 749 251 unknown", "issued 749 left 251", ""},
		{"a quarter", `"issued":750,"left":250`, "750 250", "left 250", "only 250 of 1000 keys are left (25%); create another"},
		{"grows", `"issued":999,"left":1,"grows":true`, "999 1", "left 1", "one character longer"},
		{"cannot grow", `"issued":999,"left":1,"growth_blocked":"x"`, "999 1", "left 1", "cannot grow"},
		{"empty", `"issued":1000,"blocked_words":1`, "1000 0 empty", "left 0 lasts no key is left", "no key is left"},
		{
			"returned keys wait", `"issued":400,"returned":600,"first_back_at":"2999-01-01T10:00:00Z","last_back_at":"2999-01-02T09:00:00Z"`,
			"400 0 empty", "waiting 600 returned keys come back between 2999-01-01T10:00:00Z and 2999-01-02T09:00:00Z",
			"no key is left; 600 returned keys come back between 2999-01-01T10:00:00Z and",
		},
		{"returned keys", `"issued":400,"returned":600`, "400 0 empty", "returned 600", "no key is left; create"},
		{"first day", `"issued":2,"left":998,"rate":60`, "60.0 too early to say", "exhausted unknown", ""},
		{"one alias", `"left":999,"aliases":1`, "0 999", "999 left + 1 alias = 1000", ""},
		{"two aliases", `"left":998,"aliases":2`, "0 998", "998 left + 2 aliases = 1000", ""},
		{"blocked words", `"left":1000,"blocked_words":1`, "0 <=1000", "left at most 1000: kgs finds", ""},
		{"old data", `"issued":9,"issued_uncertain":5,"left":991`, "<=9 991", "issued at most 9: an older release counted 5", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url := serveKeyspace(t, `{"name":"default","size":1000,`+tt.fields+`}`)
			for command, want := range map[string]string{"list": tt.list, "stats": tt.stats} {
				got := kgs.Run(t, "", "keyspace", command, "--addr", url)
				if got.Code != cli.ExitOK {
					t.Fatalf("%s: %+v, want success", command, got)
				}

				clitest.CheckContains(t, strings.Join(strings.Fields(got.Stdout), " "), want)
				clitest.CheckContains(t, got.Stderr, tt.warning)
				if tt.warning == "" && strings.Contains(got.Stderr, "warning") {
					t.Errorf("%s prints %q, want no warning", command, got.Stderr)
				}
				if strings.Contains(want, "<=") {
					clitest.CheckContains(t, got.Stderr, "at most")
				}
			}
		})
	}
}

func TestForecastTexts(t *testing.T) {
	in := func(seconds float64, grows bool) client.Keyspace {
		// Its counts add up to exactly a day of use.
		return client.Keyspace{Issued: 86397, Lost: 1, BlockedKeys: 1, Aliases: 1, Left: 1, Rate: 1, ExhaustedInSeconds: &seconds, Grows: grows}
	}
	tooEarly := [3]string{"unknown", "too early to say: a forecast needs a day of use", "too early to say"}
	for _, tt := range []struct {
		space client.Keyspace
		want  [3]string // lastsBriefly, lasts, exhaustion
	}{
		{in(5, true), [3]string{"5s", "5 seconds at 86400 keys a day, then longer keys", "in 5s, then longer keys"}},
		{in(3*3600, false), [3]string{"3h", "3 hours at 86400 keys a day", "in 3h0m0s"}},
		{in(10*86400, false), [3]string{"10d", "10 days at 86400 keys a day", "in 10 days"}},
		{in(1100*86400, false), [3]string{"3y", "3 years at 86400 keys a day", "in 1100 days"}},
		{in(1e300, false), [3]string{">100y", "over 100 years at 86400 keys a day", "not in sight"}},
		{client.Keyspace{Issued: 2, Lost: 1000, Left: 1, Rate: 60, ExhaustedInSeconds: new(5.0)}, tooEarly},
		{client.Keyspace{Issued: 86400, IssuedUncertain: 1, Left: 1, Rate: 1}, tooEarly},
		{client.Keyspace{Issued: 2, Rate: 60}, [3]string{"empty", "no key is left", "now"}},
		{client.Keyspace{Left: 1}, [3]string{"unknown", "unknown: no key was issued recently", "not in sight"}},
		{client.Keyspace{}, [3]string{"empty", "no key is left", "now"}},
		{client.Keyspace{Grows: true}, [3]string{"grows", "no key of this length is left; longer ones follow", "now, then longer keys"}},
	} {
		if got := [3]string{lastsBriefly(tt.space), lasts(tt.space), exhaustion(tt.space)}; got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}
