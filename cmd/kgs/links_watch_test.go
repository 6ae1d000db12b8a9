package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

// stdout contains only changes. The position and the error go to stderr.
func TestLinksWatch(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	url := clitest.SlowAPI(t, map[string]http.HandlerFunc{"GET /v1/watch": func(w http.ResponseWriter, r *http.Request) {
		switch after := r.URL.Query().Get("after"); after {
		case "5":
			for _, e := range [][3]string{
				{"5", "index", `{"index":5,"age_ms":0}`},
				{"6-0", "created", `{"key":"abc","short_url":"http://s/abc","url":"https://a.example/?<&>","created_at":"2026-01-02T03:04:05Z","redirect":302,"alias":true}`},
				{"6", "deleted", `{"key":"abc","index":6}`},
			} {
				fmt.Fprintf(w, "id: %s\nevent: %s\ndata: %s\n\n", e[0], e[1], e[2])
			}
		case "6": // sent again
			interrupt()
			<-r.Context().Done()
		case "x":
			clitest.Answer(400, `{"status":400,"code":"invalid_request","title":"T","detail":"D"}`)(w, r)
		default:
			clitest.Answer(410, `{"status":410,"code":"watch_gone","title":"T","detail":"D"}`)(w, r)
		}
	}})
	got := kgs.RunContext(ctx, "", "links", "watch", "--after", "5", "--addr", url)
	want := clitest.Result{
		Code: cli.ExitOK,
		Stdout: `{"id":"6-0","event":"created","key":"abc","link":{"key":"abc","short_url":"http://s/abc","url":"https://a.example/?<&>","created_at":"2026-01-02T03:04:05Z","redirect":302,"alias":true}}
{"id":"6","event":"deleted","key":"abc"}
`,
		Stderr: "watching changes after 5\ncontinue with --after 6\n",
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	got = kgs.Run(t, "", "links", "watch", "--after", "1", "--addr", url)
	if got.Code != cli.ExitServer || got.Stdout != "" {
		t.Errorf("got %+v, want Code = %v and no Stdout", got, cli.ExitServer)
	}
	clitest.CheckOneLine(t, got.Stderr, "watch_gone")
	got = kgs.Run(t, "", "links", "watch", "--after", "x", "--addr", url).Want(t, cli.ExitServer)
	clitest.CheckOneLine(t, got.Stderr, "invalid_request") // must not suggest to continue after x
}

// fullAfter is a file on a disk with space for some writes.
type fullAfter struct{ writes int }

func (f *fullAfter) Write(p []byte) (int, error) {
	if f.writes--; f.writes < 0 {
		return 0, errors.New("no space left on device")
	}
	return len(p), nil
}

// TestLinksWatchFullDisk: a change that could not be written is after the position from which to continue.
func TestLinksWatchFullDisk(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/watch": func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "id: 5\nevent: index\ndata: {\"index\":5,\"age_ms\":0}\n\n")
		for id := 6; id < 9; id++ {
			fmt.Fprintf(w, "id: %d\nevent: deleted\ndata: {\"key\":\"abc\",\"index\":%d}\n\n", id, id)
		}
	}})
	var stderr bytes.Buffer
	code := kgs.RunIO(t.Context(), []string{"links", "watch", "--addr", url}, nil, &fullAfter{writes: 1}, &stderr)
	if want := "continue with --after 6\n"; code != cli.ExitLocal || !strings.Contains(stderr.String(), want) {
		t.Errorf("exit code %d: %s; want %v and %q in stderr", code, &stderr, cli.ExitLocal, want)
	}
}

func TestTakeBack(t *testing.T) {
	path := clitest.WriteFile(t, "a line\n")
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	n, _ := file.WriteString("half a li")
	takeBack(file, n)
	if text, _ := os.ReadFile(path); string(text) != "a line\n" {
		t.Errorf("%q is left, want %q", text, "a line\n")
	}
}
