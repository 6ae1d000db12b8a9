package main

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// fromPowerShell returns a text as the > of Windows PowerShell saves it.
func fromPowerShell(text string) string {
	saved, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
	return saved
}

func TestFilesFromWindows(t *testing.T) {
	addr := oneNode(t)
	do := func(stdin, line string) string {
		t.Helper()
		got := kgs.Run(t, fromPowerShell(stdin), append(strings.Fields(line), "--addr", addr)...)
		if got.Code != cli.ExitOK || strings.Contains(got.Stdout+got.Stderr, "hidden") {
			t.Fatalf(`%s: got %+v, want Code = %v and no "hidden" in got.Stdout+got.Stderr`,
				line, got, cli.ExitOK)
		}
		return got.Stdout
	}
	do(do("", "keys take -n 2 --json"), "keys return --from -")

	do("grüß dich\n", "links create https://a.example/ --alias locked --password-file -")
	request, _ := http.NewRequest("POST", addr+"/locked/unlock", strings.NewReader("password="+url.QueryEscape("grüß dich")))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("X-Kgs-Timeout", "30s") // the default would not outlast a stall
	request.Close = true
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusSeeOther {
		t.Errorf("unlock: %s", response.Status)
	}

	secret := "whsec_" + strings.Repeat("A", 32)
	var hook client.Webhook
	made := do("Authorization: Bearer hidden\n\nX-Id: 1\n", "webhooks create https://a.example/ --paused --json --header-file - --secret-file "+clitest.WriteFile(t, fromPowerShell(secret+"\n")))
	if err := json.Unmarshal([]byte(made), &hook); err != nil || hook.Secret != secret || len(hook.HeaderNames) != 2 {
		t.Errorf("%s: got %v; want hook.Secret = %q, len(hook.HeaderNames) = 2 and no error",
			made, err, secret)
	}
	want := "Authorization"
	if got := do("", "webhooks update --no-headers "+hook.ID); strings.Contains(got, want) {
		t.Errorf("got %q, want no %q in it", got, want)
	}
	do("", "webhooks delete "+hook.ID)

	got := kgs.Run(t, "gr\xfc\xdf\n", "links", "update", "locked", "--password-file", "-", "--addr", addr).Want(t, cli.ExitLocal)
	clitest.CheckContains(t, got.Stderr, "line 1 is not valid UTF-8")
}
