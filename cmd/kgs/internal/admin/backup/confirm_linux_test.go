package backup

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestMain(m *testing.M) { kgs.Main(m) }

func TestRestoreAsks(t *testing.T) {
	var restored atomic.Bool
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster":          clitest.Answer(200, clitest.Status),
		"GET /metrics":             clitest.Answer(200, "kgs_links 1.2e+06\n"),
		"GET /v1/cluster/snapshot": headerAnswer(t, func(*pb.BackupHeader) {}),
		"PUT /v1/cluster/snapshot": func(w http.ResponseWriter, r *http.Request) {
			restored.Store(true)
			clitest.Answer(200, `{"index":15}`)(w, r)
		},
	})
	kgs.CheckQuestion(t, clitest.Question{
		Says:     []string{"has 1200000 links now"},
		NeedsYes: true,
		Prepare: func(*testing.T) ([]string, func() bool) {
			restored.Store(false)
			return []string{"snapshot", "restore", goldenBackup, "--addr", url}, restored.Load
		},
	})
}

func TestRestoreWarnsBeforeItAsks(t *testing.T) {
	s := clitest.NewTerminal(t, 200)
	s.Type("no\n")
	args := []string{"snapshot", "restore", goldenBackup, "--floor", "auto", "--addr", smallCluster(t, false)}
	check.Equal(t, kgs.RunIO(t.Context(), args, s.TTY, s.TTY, s.TTY), cli.ExitLocal)

	before, _, asked := strings.Cut(s.Close(), "[y/N]")
	if !asked || !strings.Contains(before, suspendsOrders) {
		t.Errorf("got %q, want %q and then the question", before, suspendsOrders)
	}
}

// A terminal is neither sent a backup nor asked for one.
func TestDashOnATerminal(t *testing.T) {
	url := clitest.API(t, nil)
	for _, command := range []string{"save", "verify", "restore"} {
		s := clitest.NewTerminal(t, 200)
		code := kgs.RunIO(t.Context(), []string{"snapshot", command, "-", "--addr", url}, s.TTY, s.TTY, s.TTY)
		if text := s.Close(); code != cli.ExitLocal || !strings.Contains(text, "a terminal") {
			t.Errorf("%s: exit code %d, want %v and %q in text\n%s",
				command, code, cli.ExitLocal, "a terminal", text)
		}
	}
}

func TestSaveAsksBeforeItOverwrites(t *testing.T) {
	backup, err := os.ReadFile(goldenBackup)
	check.NoError(t, err)
	info, err := verify(bytes.NewReader(backup))
	check.NoError(t, err)
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster/snapshot": backupAnswer(t, func(*pb.BackupHeader) {})})

	for old, says := range map[string][]string{
		string(backup) + "!": {"backup of cluster " + info.ClusterID, display.Time(info.Time)},
		"my notes":           {"8 bytes are no backup"},
	} {
		kgs.CheckQuestion(t, clitest.Question{
			Says: says,
			Prepare: func(t *testing.T) ([]string, func() bool) {
				path := clitest.WriteFile(t, old)
				return []string{"snapshot", "save", path, "--addr", url}, func() bool {
					now, _ := os.ReadFile(path)
					return string(now) != old
				}
			},
		})
	}

	for _, path := range []string{filepath.Join(t.TempDir(), "new"), clitest.WriteFile(t, ""), os.DevNull} {
		if got := clitest.OnTerminal(t, clitest.No, "snapshot", "save", path, "--addr", url); got.Question != "" || got.Code != cli.ExitOK {
			t.Errorf("%s: got %+v, want a backup without a question", path, got)
		}
	}
}

func TestSaveAsksBeforeItOverwritesInABucket(t *testing.T) {
	refuse := func(status int, code string) http.HandlerFunc {
		return clitest.Answer(status, "<Error><Code>"+code+"</Code></Error>")
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "eu-west-1")
	endpoint := clitest.API(t, map[string]http.HandlerFunc{
		"GET /backups/old":        func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, goldenBackup) },
		"GET /backups/new":        refuse(404, "NoSuchKey"),
		"GET /backups/write-only": refuse(403, "AccessDenied"),
	})

	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(403, `{"status":403,"code":"forbidden","title":"No"}`)})
	for name, want := range map[string]struct {
		code int
		text string
	}{
		"old":        {cli.ExitLocal, "nothing was saved"},
		"new":        {cli.ExitServer, "forbidden"},
		"write-only": {cli.ExitServer, "forbidden"},
	} {
		got := clitest.OnTerminal(t, clitest.No, "snapshot", "save", "s3://backups/"+name, "--s3-endpoint", endpoint, "--addr", url)
		check.Equal(t, got.Code, want.code)
		check.Contains(t, got.Rest, want.text)
		check.Equal(t, strings.Contains(got.Question, "is a backup of cluster"), name == "old")
	}
}
