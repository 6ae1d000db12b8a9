package main

import (
	"net/http"
	"runtime/debug"
	"strings"
	"testing"
)

func TestUsageErrors(t *testing.T) {
	for _, tt := range []struct {
		args string
		want string
	}{
		{"bogus", "bogus"},
		{"help bogus", "no command"},
		{"keys", "name a command: take, inspect, return; see 'kgs help keys'"},
		{"keys bogus", `no command "bogus"`},
		{"keys take -format=json", "-format: write --format, with two dashes"},
		{"keys take -x", "unknown shorthand flag"},
		{"keys take --bogus", "unknown flag: --bogus; see 'kgs help keys take'"},
		{"keys take extra", `unexpected "extra"`},
		{"keys take -n 0", "want 1 to 100000"},
		{"keys take -n x", "--count x: want a whole number"},
		{"keys inspect", "want KEY, not 0 arguments"},
		{"keys return a", "--receipt or --from"},
		{"keys return --receipt r", "name the keys"},
		{"keys return --from /does/not/exist", "no such file"},
		{"links get a b", "want KEY, not 2 arguments"},
		{"links update a", "nothing to change"},
		{"links import /does/not/exist", "no such file"},
		{"links import /", "is a directory"},
		{"links list --format xml", "want table or json"},
		{"links list --timeout 0s", "--timeout"},
		{"links list --addr ftp://x", "ftp://x"},
		{"cluster join n4", "want ID HOST:PORT"},
		{"version x", "unexpected"},
		{"dev --nodes 0", "--nodes 0: want 1 to 9"},
		{"dev --http-port 20080 --cluster-port 20082", "too close"},
		{"dev --restart-after -1s", "--restart-after"},
		{"serve", "node id"},
	} {
		t.Run(tt.args, func(t *testing.T) {
			got := kgs(t, "", strings.Fields(tt.args)...)
			if got.code != exitLocal || got.stdout != "" {
				t.Errorf("exit code %d, stdout %q", got.code, got.stdout)
			}
			checkOneLine(t, got.stderr, tt.want)
		})
	}
}

func TestHelpIsData(t *testing.T) {
	for _, args := range []string{"", "help", "--help", "help keys take", "links import --help", "help serve"} {
		got := kgs(t, "", strings.Fields(args)...)
		if got.code != exitDone || got.stdout == "" || got.stderr != "" {
			t.Errorf("kgs %s: %+v", args, got)
		}
	}
}

func TestServerErrors(t *testing.T) {
	refusing := api(t, map[string]http.HandlerFunc{"/": answers(404, `{"status":404,"code":"link_not_found","title":"No such link","detail":"nope"}`)})
	older := api(t, map[string]http.HandlerFunc{"/": answers(404, `{"status":404,"code":"not_found","title":"Not found"}`)})
	absent := "http://" + freeAddr(t)
	for name, tt := range map[string]struct {
		args []string
		want []string
	}{
		"older node":       {[]string{"webhooks", "list", "--addr", older}, []string{"not_found", "upgrade the node"}},
		"refused":          {[]string{"links", "get", "abc", "--addr", refusing}, []string{"kgs links get: ", "link_not_found", "nope"}},
		"absent":           {[]string{"cluster", "status", "--timeout", "50ms", "--addr", absent}, []string{absent, "is a node running there?"}},
		"nothing imported": {[]string{"links", "import", writeFile(t, "https://a.example/\n"), "--addr", absent}, []string{absent, "is a node running there?"}},
		"all absent":       {[]string{"keys", "take", "--addr", absent + "," + absent}, []string{absent + ": dial"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := kgs(t, "", tt.args...)
			if got.code != exitServer || got.stdout != "" {
				t.Errorf("exit code %d, stdout %q", got.code, got.stdout)
			}
			checkOneLine(t, got.stderr, tt.want...)
		})
	}
}

// TestAddresses: the flag takes precedence over the environment, and the next address is tried if one does
// not respond.
func TestAddresses(t *testing.T) {
	here := api(t, map[string]http.HandlerFunc{"GET /v1/keyspaces": answers(200, `{"keyspaces":[]}`)})
	absent := "http://" + freeAddr(t)
	list := []string{"keyspace", "list", "--timeout", "5s"}

	t.Setenv("KGS_ADDR", absent+", "+strings.TrimPrefix(here, "http://"))
	if got := kgs(t, "", list...); got.code != exitDone {
		t.Errorf("with KGS_ADDR: %+v", got)
	}
	t.Setenv("KGS_ADDR", absent)
	if got := kgs(t, "", append(list, "--addr", here)...); got.code != exitDone {
		t.Errorf("--addr over KGS_ADDR: %+v", got)
	}
}

func TestToken(t *testing.T) {
	var got string
	here := api(t, map[string]http.HandlerFunc{"GET /v1/keyspaces": func(w http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
		answers(200, `{"keyspaces":[]}`)(w, r)
	}})
	t.Setenv("KGS_TOKEN", "env")
	kgs(t, "", "keyspace", "list", "--addr", here)
	if got != "Bearer env" {
		t.Errorf("with KGS_TOKEN: %q", got)
	}
	kgs(t, "", "keyspace", "list", "--addr", here, "--token", "flag")
	if got != "Bearer flag" {
		t.Errorf("with --token: %q", got)
	}
	t.Setenv("KGS_TOKEN", "file\r\n")
	if kgs(t, "", "keyspace", "list", "--addr", here); got != "Bearer file" {
		t.Errorf("with the end of a line: %q", got)
	}
	t.Setenv("KGS_TOKEN", "a\rb")
	if refused := kgs(t, "", "keyspace", "list", "--addr", here); refused.code != exitLocal {
		t.Errorf("%+v", refused)
	}
}

func TestVersion(t *testing.T) {
	if got := kgs(t, "", "version"); got.code != exitDone || !strings.HasPrefix(got.stdout, "kgs ") {
		t.Errorf("%+v", got)
	}
	vcs := func(modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: modified}}}
	}
	for want, info := range map[string]*debug.BuildInfo{
		"dev":                {},
		"v1.2.3":             {Main: debug.Module{Version: "v1.2.3"}},
		"0123456789ab":       vcs("false"),
		"0123456789ab-dirty": vcs("true"),
	} {
		if got := versionOf(info); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestHabits: what users of gh, kubectl and consul type works, too.
func TestHabits(t *testing.T) {
	here := api(t, map[string]http.HandlerFunc{
		"GET /v1/cluster":         answers(200, statusAnswer),
		"DELETE /v1/links/{key}":  answers(204, ""),
		"DELETE /v1/links/absent": answers(404, `{"status":404,"code":"link_not_found","title":"No such link","detail":"absent"}`),
	})
	t.Setenv("KGS_ADDR", here)
	same := kgs(t, "", "cluster", "status", "--format", "json").stdout
	for _, args := range []string{"status -o json", "status --json", "status -ojson", "cluster status --json"} {
		if got := kgs(t, "", strings.Fields(args)...); got.code != exitDone || got.stdout != same {
			t.Errorf("%s: %+v", args, got)
		}
	}
	if got := kgs(t, "", "--version"); got != kgs(t, "", "version") || got.code != exitDone {
		t.Errorf("--version: %+v", got)
	}
	if got := kgs(t, "", "status", "--json=name"); got.code != exitLocal {
		t.Errorf("fields: %+v", got)
	}
	if got := kgs(t, "", "links", "delete", "a", "b"); got.code != exitDone || got.stderr != "deleted a\ndeleted b\n" {
		t.Errorf("delete: %+v", got)
	}
	got := kgs(t, "", "links", "delete", "absent", "b")
	if got.code != exitServer || !strings.Contains(got.stderr, "absent was not deleted: link_not_found") || !strings.Contains(got.stderr, "deleted b\n") || !strings.Contains(got.stderr, "1 link of 2 ") {
		t.Errorf("delete one of two: %+v", got)
	}
}
