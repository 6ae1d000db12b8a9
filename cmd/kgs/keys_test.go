package main

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// roomFor is a file on a disk with space for some bytes.
type roomFor int

func (r roomFor) Write(p []byte) (int, error) {
	if len(p) > int(r) {
		return int(r), errors.New("no space left on device")
	}
	return len(p), nil
}

// Keys that could not be printed are returned.
func TestTakeOntoFullDisk(t *testing.T) {
	var returned string
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/keys": clitest.Answer(201, `{"keyspace":"default","keys":["aaaaaa","bbbbbb","cccccc"],"receipt":"R"}`),
		"POST /v1/keys/return": func(w http.ResponseWriter, r *http.Request) {
			data, _ := io.ReadAll(r.Body)
			returned = strings.TrimSpace(string(data))
			clitest.Answer(200, `{"returned":1}`)(w, r)
		},
	})
	for _, tt := range []struct {
		room         roomFor
		format, want string
	}{
		{0, "table", `["aaaaaa","bbbbbb","cccccc"]`},
		{9, "table", `["cccccc"]`}, // a part of the second key was written
		{0, "json", `["aaaaaa","bbbbbb","cccccc"]`},
		{60, "json", ""},
		{1000, "table", ""},
	} {
		returned = ""
		var stderr bytes.Buffer
		code := kgs.RunIO(t.Context(), []string{"keys", "take", "-n", "3", "--format", tt.format, "--addr", url}, nil, tt.room, &stderr)
		if want := `{"receipt":"R","keys":` + tt.want + `}`; tt.want != "" && returned != want ||
			tt.want == "" && returned != "" {
			t.Errorf("room for %d bytes of %s: returned %s", tt.room, tt.format, returned)
		}
		if (code == cli.ExitOK) != (tt.room == 1000) ||
			strings.Contains(stderr.String(), "returned") != (tt.want != "") {
			t.Errorf("exit code %d: %s", code, &stderr)
		}
	}
}

func TestKeysCommands(t *testing.T) {
	var body string
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/keys": clitest.Answer(201, `{"keyspace":"default","keys":["aaaaaa","bbbbbb"],"receipt":"R"}`),
		"GET /v1/keys/aaaaaa": clitest.Answer(200, `{"key":"aaaaaa","keyspace":"default","state":"used","purpose":"lease",
			"lease":{"id":"7","node":"n1","term":2,"index":9,"time":"2026-01-02T03:04:05Z"},"link":false}`),
		"POST /v1/keys/return": func(w http.ResponseWriter, r *http.Request) {
			data, _ := io.ReadAll(r.Body)
			body = strings.TrimSpace(string(data))
			clitest.Answer(200, `{"returned":2}`)(w, r)
		},
	})
	taken := `{"keyspace":"default","keys":["aaaaaa","bbbbbb"],"receipt":"R"}` + "\n"
	kgs.CheckOutput(t, url, []string{"keys", "take", "-n", "2"}, "aaaaaa\nbbbbbb\n", taken)

	at := display.Time(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	kgs.CheckOutput(t, url, []string{"keys", "inspect", "aaaaaa"},
		"key       aaaaaa\nkeyspace  default\nstate     used\npurpose   lease\nlink      false\nlease     7 of n1, term 2, index 9, "+at+"\n",
		`{"key":"aaaaaa","keyspace":"default","state":"used","purpose":"lease","lease":{"id":"7","node":"n1","term":2,"index":9,"time":"2026-01-02T03:04:05Z"},"link":false}`+"\n")

	kgs.CheckOutput(t, url, []string{"keys", "return", "--receipt", "R", "aaaaaa"}, "returned  2\n", `{"returned":2}`+"\n")
	if want := `{"receipt":"R","keys":["aaaaaa"]}`; body != want {
		t.Errorf("sent %s, want %q", body, want)
	}
	want := `{"receipt":"R","keys":["aaaaaa","bbbbbb"]}`
	if got := kgs.Run(t, taken, "keys", "return", "--from", "-", "--addr", url); got.Code != cli.ExitOK ||
		body != want {
		t.Errorf("--from: %+v, sent %s; want got.Code = %v and body = %q",
			got, body, cli.ExitOK, want)
	}
}

// A return that fails midway says how many keys went back, and is not run again.
func TestPartialReturn(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/keys/return": clitest.Answer(409, `{"status":409,"code":"not_returnable","detail":"c is bound","returned":2}`),
	})
	got := kgs.Run(t, "", "keys", "return", "--receipt", "R", "a", "b", "c", "--json", "--addr", url)
	if want := `{"returned":2}` + "\n"; got.Code != cli.ExitServer || got.Stdout != want {
		t.Errorf("got %+v, want Code = %v and Stdout = %q", got, cli.ExitServer, want)
	}
	clitest.CheckOneLine(t, got.Stderr, "2 of 3 keys were returned", "c is bound")
}

// A second request would halve the speed of a script under --rate-limit.
func TestTakePrintsTheReceiptThatLinksNeedWithOneRequest(t *testing.T) {
	for _, tt := range []struct {
		advice, fields string
		want           bool
	}{
		{"true", "", true},
		{"false", "", false},
		{"", "", true}, // a proxy has dropped the header
		{"", `,"take":"7"`, false},
	} {
		url := clitest.API(t, map[string]http.HandlerFunc{
			"POST /v1/keys": func(w http.ResponseWriter, r *http.Request) {
				if tt.advice != "" && strings.Contains(r.Header.Get("Prefer"), "receipt-advice") {
					w.Header().Set("X-Kgs-Receipt-Needed", tt.advice)
				}
				clitest.Answer(201, `{"keyspace":"default","keys":["aaaaaa"],"receipt":"R3c"`+tt.fields+`}`)(w, r)
			},
			"/": func(_ http.ResponseWriter, r *http.Request) {
				t.Errorf("the command also sent %s %s", r.Method, r.URL)
			},
		})

		got := kgs.Run(t, "", "keys", "take", "--addr", url).Want(t, cli.ExitOK)
		if got.Stdout != "aaaaaa\n" || strings.Contains(got.Stderr, "--receipt R3c") != tt.want {
			t.Errorf("%+v: got %+v, want only the key on stdout, and the receipt on stderr: %t", tt, got, tt.want)
		}
	}
}
