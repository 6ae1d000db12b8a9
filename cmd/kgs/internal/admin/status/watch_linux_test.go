package status

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// The control sequences that a terminal must get.
const (
	openScreen  = "\x1b[?1049h\x1b[?25l"
	closeScreen = "\x1b[?25h\x1b[?1049l"
	toTop       = "\x1b[H"
	clearRest   = "\x1b[K\x1b[J"
)

// TestWatchTerminal: the status is redrawn on the alternate screen. At the end, the original screen is back,
// with the cursor and the last view.
func TestWatchTerminal(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	moved := strings.ReplaceAll(clitest.Status, `"leader":"n1","term":3`, `"leader":"n2","term":4`)
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.AnswerInTurn(stop, clitest.Status, moved)})
	s := clitest.NewTerminal(t, 200)
	if code := kgs.RunIO(ctx, []string{"cluster", "status", "--watch=100ms", "--timeout=1m", "--addr", url}, nil, s.TTY, s.TTY); code != cli.ExitOK {
		t.Errorf("exit code %d, want %v", code, cli.ExitOK)
	}
	text := s.Close()
	start, end := strings.Index(text, openScreen), strings.Index(text, closeScreen)
	if start != 0 || end < 0 || strings.Count(text, openScreen) != 1 || strings.Count(text, closeScreen) != 1 {
		t.Fatalf("got %q, want the screen opened once at the start, and closed once", text)
	}
	frames := strings.Split(text[len(openScreen):end], toTop)[1:]
	if len(frames) < 2 ||
		!strings.Contains(frames[0], "leader n1   term 3") ||
		!strings.Contains(frames[1], "leader n2   term 4") {
		t.Errorf(`frames: got %q; want at least 2 frames, "leader n1   term 3" in frames[0] and "leader n2   term 4" in frames[1]`,
			frames)
	}
	for _, frame := range frames {
		if !strings.HasPrefix(frame, "every 100ms   ") || !strings.HasSuffix(frame, clearRest) {
			t.Errorf(`frame: got %q, want the prefix "every 100ms   " and the suffix %q`,
				frame, clearRest)
		}
	}
	if left := text[end+len(closeScreen):]; !strings.HasPrefix(left, "cluster c1   leader n2   term 4\n") ||
		strings.Contains(left, "\x1b") {
		t.Errorf("it leaves %q, want the prefix %q and no %q in it",
			left, "cluster c1   leader n2   term 4\n", "\x1b")
	}
}

// TestWatchTerminalLost: the last known status remains visible.
func TestWatchTerminalLost(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	s := clitest.NewTerminal(t, 200)
	d := &liveView{screen: display.NewScreen(s.TTY), every: time.Second}
	for _, v := range []view{{status: client.ClusterStatus{
		ClusterID: "c1",
		Leader:    "n1",
		Nodes:     []client.Node{{ID: "n1"}},
	}}, {err: client.ErrUnreachable}} {
		if err := d.draw(v); err != nil {
			t.Fatal(err)
		}
	}
	d.close()
	frames := strings.Split(s.Close(), toTop)
	if last := frames[len(frames)-1]; !regexp.MustCompile(`(?s)no node could be reached; is a node.*Last known state:.*cluster c1   leader n1`).MatchString(last) {
		t.Errorf("it shows %q", last)
	}
}
