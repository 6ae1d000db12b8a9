package main

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestKeysTakeIssuesNoCodesThatItWouldRefuseToPrint(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --redeemable --alphabet crockford32 --length 15")

	// All users can read this file, and not even root can change its mode. So it is like the log of another user.
	public := check.Must(os.Open("/proc/self/stat"))
	defer public.Close()
	take := func(keyspace string) (stderr string) {
		var text strings.Builder
		kgs.RunIO(t.Context(), []string{"keys", "take", "--keyspace", keyspace}, strings.NewReader(""), public, &text)
		return text.String()
	}

	const refusal = "all users could read the secret"
	if got := take("gifts"); !strings.Contains(got, refusal) {
		t.Errorf("for codes, the command printed %q, want %q", got, refusal)
	}
	if got := take("default"); strings.Contains(got, refusal) {
		t.Errorf("for plain keys, the command printed %q, want no such refusal", got)
	}

	batches := kgs.Run(t, "", "codes", "takes", "--keyspace", "gifts", "--json").Want(t, cli.ExitOK)
	check.Equal(t, batches.Stdout, `{"takes":[]}`+"\n")
}

// The cluster may recover between the question about the key space and the request for the keys.
func TestKeysTakeIssuesNothingForAPublicOutputIfItCannotAsk(t *testing.T) {
	public := check.Must(os.Open("/proc/self/stat"))
	defer public.Close()

	url := clitest.API(t, map[string]http.HandlerFunc{
		"/": clitest.Answer(503, `{"status":503,"code":"no_leader"}`),
		"POST /v1/keys": func(w http.ResponseWriter, r *http.Request) {
			t.Error("the command issued codes that it cannot print")
			clitest.Answer(201, `{"keyspace":"gifts","keys":["7KQ2M9XW4TBA"],"receipt":"R","take":"7"}`)(w, r)
		},
	})

	for _, flags := range []string{"", "--keyspace gifts"} {
		var stderr strings.Builder
		args := strings.Fields("keys take --timeout 200ms --addr " + url + " " + flags)
		code := kgs.RunIO(t.Context(), args, strings.NewReader(""), public, &stderr)
		check.Equal(t, code, cli.ExitServer)
	}
}
