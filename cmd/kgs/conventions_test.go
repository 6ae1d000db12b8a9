package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

// An unset variable in a script must not select a default.
func TestEmptyTargetIsRefused(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("asked for %s", r.URL)
	}})
	t.Setenv("KGS_ADDR", url)
	for _, line := range []string{
		"snapshot restore f --addr", "health --ca", "keys take --keyspace", "keys exclude f --keyspace", "keys exclude f --column",
		"links get a --domain", "webhooks update w --domain",
		"links create https://a.example/ --key", "links create https://a.example/ --keyspace", "snapshot list s3://b --s3-endpoint",
		"cluster transfer-leader", "links delete a", "dev --nodes 0 --data-dir", "keyspace create v --alphabet base62 --length 8 --blocklist",
	} {
		got := kgs.Run(t, "", append(strings.Fields(line), "")...)
		if got.Code != cli.ExitLocal ||
			!strings.Contains(got.Stderr, "is empty") && !strings.Contains(got.Stderr, "want one domain") {
			t.Errorf("%s: got %+v, want Code = %v and a complaint about the empty value",
				line, got, cli.ExitLocal)
		}
	}
	for _, empty := range []string{"", " ,"} {
		t.Setenv("KGS_ADDR", empty)
		if got := kgs.Run(t, "", "health", "--timeout", "1ns"); got.Code != cli.ExitLocal ||
			!strings.Contains(got.Stderr, "KGS_ADDR") {
			t.Errorf(`KGS_ADDR=%s: got %+v, want Code = %v and "KGS_ADDR" in Stderr`,
				empty, got, cli.ExitLocal)
		}
	}
}

func TestPasswordInAnAddressIsHidden(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /readyz": clitest.Answer(200, "ok"), "GET /readyz/redirects": clitest.Answer(503, "no"),
		"/": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Del("X-Kgs-Node") // a proxy refuses
			w.WriteHeader(http.StatusForbidden)
		},
	})
	url = strings.Replace(url, "://", "://u:secret@", 1)
	for line, code := range map[string]int{
		"health":                           cli.ExitOK,
		"health --json":                    cli.ExitOK,
		"health --redirects":               cli.ExitServer,
		"links get a":                      cli.ExitServer,
		"status --addr ftp://u:secret@h":   cli.ExitLocal,
		`status --addr http://u:secret"@h`: cli.ExitLocal,
	} {
		got := kgs.Run(t, "", append(strings.Fields(line), "--addr", url)...).Want(t, code)
		if text := got.Stdout + got.Stderr; !strings.Contains(text, "u:xxxxx@") || strings.Contains(text, "secret") {
			t.Errorf("%s: got %+v, want the password masked", line, got)
		}
	}
}

// Commands send durations and dates in the forms that nodes of every version accept.
func TestDaysAndDates(t *testing.T) {
	const day = "2027-01-31T00%3A00%3A00Z"
	sent := make(chan string, 1)
	url := clitest.API(t, map[string]http.HandlerFunc{"/": func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path != "/livez" && r.URL.Path != "/v1/domains" {
			sent <- r.URL.RawQuery + strings.ReplaceAll(string(body), ":", "%3A")
		}
		io.WriteString(w, "{}")
	}})
	for line, want := range map[string]string{
		"links create https://a.example/ --ttl 90d":               "2160h",
		"links create https://a.example/ --not-before 2027-01-31": day,
		"links update a --not-before 2027-01-31":                  day,
		"links delete --dry-run --created-before 2027-01-31":      day,
		"links list --json --created-since 2027-01-31":            day,
		"visits show a --tz UTC --since 2027-01-31":               day,
		"token create --role read --ttl 2w":                       "336h",
		"webhooks rotate w --overlap 7d":                          "168h",
	} {
		if got := kgs.Run(t, "", append(strings.Fields(line), "--addr", url)...); got.Code != cli.ExitOK {
			t.Errorf("%s: got %+v, want Code = %v", line, got, cli.ExitOK)
		} else if request := <-sent; !strings.Contains(request, want) {
			t.Errorf("%s sends %s, want %q in it", line, request, want)
		}
	}
}

// After an unknown outcome, a command that is not idempotent says how to repeat it.
func TestUnknownOutcomeCanBeRepeated(t *testing.T) {
	keys := make(chan string, 2)
	url := clitest.API(t, map[string]http.HandlerFunc{"/": func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		io.WriteString(w, "<html>")
	}})
	for _, line := range []string{"links create https://a.example/", "keys return --receipt R a"} {
		args := append(strings.Fields(line), "--addr", url)
		got, key := kgs.Run(t, "", args...).Want(t, cli.ExitUnknown), <-keys
		clitest.CheckOneLine(t, got.Stderr, "is unknown", "--idempotency-key "+key)
		kgs.Run(t, "", append(args, "--idempotency-key", key)...).Want(t, cli.ExitUnknown)
		if <-keys != key {
			t.Errorf("%s: the repeat has another key", line)
		}
	}
}

func TestCSVHasTheSameFlagsEverywhere(t *testing.T) {
	t.Setenv("KGS_ADDR", clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"interval":"day"}`)}))
	for line, header := range map[string]string{
		"links export": "key,url,", "codes redemptions --keyspace gifts": "time,code,",
		"visits show": "day,visits", "visits top": "key,", "visits links": "key,",
	} {
		for _, flag := range []string{" --csv", " --format csv", " -o csv"} {
			if got := kgs.Run(t, "", strings.Fields(line+flag)...); got.Code != cli.ExitOK ||
				!strings.Contains(got.Stdout, header) {
				t.Errorf("%s: got %+v, want Code = %v and %q in Stdout",
					line+flag, got, cli.ExitOK, header)
			}
			clitest.CheckOneLine(t, kgs.Run(t, "", strings.Fields(line+flag+" --json")...).Want(t, cli.ExitLocal).Stderr, "either --csv or JSON")
		}
	}
	clitest.CheckOneLine(t, kgs.Run(t, "", "links", "export", "--csv", "--to", "jsonl").Want(t, cli.ExitLocal).Stderr, "either --csv or JSON")
	clitest.CheckOneLine(t, kgs.Run(t, "", "links", "list", "--format", "csv").Want(t, cli.ExitLocal).Stderr, "want table or json")
}
