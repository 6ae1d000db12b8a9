package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestRulesAndPasswordSurviveAnExport(t *testing.T) {
	addr := oneNode(t)
	c := clitest.NewClient(t, addr)
	links := func(stdin string, args ...string) string {
		t.Helper()
		got := kgs.Run(t, stdin, append([]string{"links", "--addr", addr}, args...)...)
		if got.Code != cli.ExitOK {
			t.Fatalf("%v: got %+v, want Code = %v", args, got, cli.ExitOK)
		}
		return got.Stdout
	}
	const rule = "device=ios language=de,pt-BR country=AT query=a=b+c query=d from=2020-01-01T00:00:00Z before=2120-01-01T00:00:00Z https://b.example/;=1"
	links("sesame\r\n", "create", "https://a.example/", "--alias", "original", "--rule", rule, "--password-file", "-")
	for format, file := range map[string]string{"csv": links("", "export", "--to", "csv"), "jsonl": links("", "export")} {
		links(file, "import", "-") // finds the link
		links(strings.ReplaceAll(file, "original", format), "import", "-")
		if shown := links("", "get", format); !strings.Contains(shown, rule) ||
			format == "csv" && strings.Contains(file, ";") {
			t.Errorf("%s\nfrom\n%s", shown, file)
		}
		request, _ := http.NewRequest("POST", addr+"/"+format+"/unlock", strings.NewReader("password=sesame"))
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		request.Header.Set("X-Kgs-Timeout", "30s") // the default would not outlast a stall
		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if want := "https://a.example/"; response.Header.Get("Location") != want {
			t.Errorf("%s: got %+v, want Location = %q", format, response, want)
		}
	}
	for _, args := range [][]string{{"create", "https://a.example/", "--rule", rule}, {"update", "original", "--rule", rule}, {"get", "original"}} {
		clitest.CheckOneLine(t, kgs.Run(t, "", append([]string{"links", "--addr", addr}, args...)...).Want(t, cli.ExitOK).Stderr, "rule 1", "--geoip")
	}
	if _, err := c.Resolve(t.Context(), "csv"); !client.HasCode(err, client.CodePasswordRequired) {
		t.Errorf("Resolve = %v, want the code %s", err, client.CodePasswordRequired)
	}
	if shown := links("", "update", "csv", "--rule", "", "--no-password"); strings.Contains(shown, "rule") ||
		strings.Contains(shown, "password") {
		t.Errorf(`got %q, want no "rule" and no "password" in it`, shown)
	}

	const typed = `{"url":"https://a.example/","alias":"typed","password":"one","rules":[{"url":"https://b.example/",` +
		`"device":"iOS","languages":["pt_br"],"countries":["de","uk"],"from":"2020-01-01T00:00:00.0001Z"}]}`
	links(typed, "import", "-")
	links(typed, "import", "-") // finds the link, although the node has changed the spelling
	links(`{"url":"https://a.example/","password":"one"}`, "import", "-")
	for row, want := range map[string]string{
		strings.Replace(typed, "uk", "us", 1):           "alias_taken",
		`{"url":"https://a.example/","password":"two"}`: "another password",
	} {
		if got := kgs.Run(t, row, "links", "import", "-", "--addr", addr); got.Code == cli.ExitOK ||
			!strings.Contains(got.Stderr, want) {
			t.Errorf("%s: got %+v, want Code != %v and %q in Stderr", row, got, cli.ExitOK, want)
		}
	}
}

func TestBadRuleAndPasswordFlags(t *testing.T) {
	addr := clitest.API(t, nil)
	for flags, want := range map[string]string{
		"--rule=https://b.example/":                         "want conditions",
		"--rule=os=ios https://b.example/":                  "want device, language",
		"--rule=device=ios device=linux https://b.example/": "given twice",
		"--rule=from=soon https://b.example/":               "want a date",
		"--password-file=-":                                 "the password is empty",
		"--password-file=":                                  "--password-file",
		"--password-file=" + clitest.WriteFile(t, "a\nb"):   "want one line",
		"--ask-password":                                    "needs a terminal",
		"--ask-password|--no-password":                      "only one",
	} {
		got := kgs.Run(t, "\n", append([]string{"links", "update", "abc", "--addr", addr}, strings.Split(flags, "|")...)...)
		if got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, want) {
			t.Errorf("%s: got %+v, want Code = %v and %q in Stderr",
				flags, got, cli.ExitLocal, want)
		}
	}
}
