package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestARepeatedFlagDropsNoValue(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"/": func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the command has sent %s %s", r.Method, r.URL) },
	})

	for args, flag := range map[string]string{
		"codes revoke --keyspace gifts --take 1 --take=2":                         "take",
		"codes list --keyspace gifts --state valid --state not_yet":               "state",
		"codes list --keyspace gifts --label a --label b":                         "label",
		"codes undo CODE --keyspace gifts --reference a --reference b":            "reference",
		"keys take --keyspace a -n 2 --keyspace b":                                "keyspace",
		"keyspace create a --alphabet hex --length 9 --blocklist a --blocklist b": "blocklist",
		"links --domain a.example delete --all --yes --domain b.example":          "domain",
		"keyspace update a --floor 5000 --floor 100":                              "floor",
		"links update k --title t --if-version 1 --if-version 2":                  "if-version",
		"links list --owner a --owner b":                                          "owner",
		"visits top --tag a --tag b":                                              "tag",
	} {
		kgs.Run(t, "", append(strings.Fields(args), "--addr", url)...).Want(t, cli.ExitLocal, "--"+flag+" can be given only once")
	}
}

func TestFlagsThatMayBeRepeated(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"key":"k"}`)})

	for _, args := range []string{
		"--addr " + url,
		"--timeout 1m --timeout 2m",
		"--format table --json -o json",
		"--alias same --alias same",
		"--tag a --tag b",
		"--title --alias --alias k",
	} {
		kgs.Run(t, "", strings.Fields("links create https://go.dev/ --addr "+url+" "+args)...).Want(t, cli.ExitOK)
	}

	kgs.Run(t, "", "links", "create", "https://go.dev/", "--addr", url,
		"--rule", "device=ios https://a.example/", "--rule", "device=android https://b.example/").Want(t, cli.ExitOK)
}

func TestTextThatIsNotUTF8IsNotSent(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /": func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the command has sent %s", r.URL) },
	})

	kgs.Run(t, "", "codes", "redeem", "CODE", "--keyspace", "gifts", "--reference", "M\xfcller-1", "--addr", url).
		Want(t, cli.ExitLocal, "--reference is not valid UTF-8")
	kgs.Run(t, "", "links", "create", "https://a.example/M\xfcller", "--addr", url).
		Want(t, cli.ExitServer, "url is not valid UTF-8")
}
