package serve

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// startedWith returns the reloader of a node that was started with these settings.
func startedWith(t *testing.T, content string, args ...string) (r *reloader, file string, log *clitest.Buffer) {
	t.Helper()
	file = clitest.WriteFile(t, content)
	f, flags := newNodeFlags()
	args = append(args, "--config", file, "--node-id", "n1", "--data-dir", "d", "--initial-cluster", "n1=127.0.0.1:9080")
	from := parse(t, flags, args...)
	log = &clitest.Buffer{}
	return newReloader(flags, from, f.newLogger("", f.logLevel, log), &settingFaults{}), file, log
}

func TestReload(t *testing.T) {
	r, file, log := startedWith(t, "log-level: warn\nelection: 1s\nbuffer-min: 7\n", "--buffer-min", "5")
	http := r.log.Named("http")
	steps := []struct {
		name, content string
		want          []string
		level         hclog.Level
	}{
		{"log level", "log-level: debug\nelection: 1s", []string{"settings applied: settings=log-level"}, hclog.Debug},
		{"nothing", "log-level: debug\nelection: 1s", []string{"none has changed"}, hclog.Debug},
		{"a flag counts more", "log-level: debug\nelection: 1s\nbuffer-min: 9", []string{"none has changed"}, hclog.Debug},
		{"faulty", "log-level: error\nelection: soon", []string{"[ERROR]", "settings unchanged", "election soon: want a duration"}, hclog.Debug},
		{"refused", "log-level: error\nelection: 1ms", []string{"[ERROR]", "settings unchanged", "choose 20ms"}, hclog.Debug},
		{"needs a restart", "log-level: info\nbase-url: http://localhost", []string{"applied: settings=log-level", "[WARN]", "need a restart: settings=\"election,base-url\""}, hclog.Info},
	}
	for _, step := range steps {
		before := len(log.String())
		if err := os.WriteFile(file, []byte(step.content), 0o600); err != nil {
			t.Fatal(err)
		}
		r.reload()
		said := log.String()[before:]
		for _, want := range step.want {
			if !strings.Contains(said, want) {
				t.Errorf("%s: %q does not say %q", step.name, said, want)
			}
		}
		if http.GetLevel() != step.level {
			t.Errorf("%s: level %v, want %v", step.name, http.GetLevel(), step.level)
		}
	}
}

// TestHangup: SIGHUP does not end a node.
func TestHangup(t *testing.T) {
	acted := make(chan struct{}, 1)
	go reloadOn(t.Context(), catchHangups(), nil, func(bool) { acted <- struct{}{} })
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	select {
	case <-acted:
	case <-time.After(10 * time.Second):
		t.Fatal("SIGHUP was not noticed")
	}
}

// A start adds the scheme to http-advertise, which must not count as a change.
func TestReloadOfAdvertisedHost(t *testing.T) {
	r, file, log := startedWith(t, "http-advertise: n1.example:8080", "--auth", "on")
	r.reload()
	clitest.CheckOneLine(t, log.String(), "none has changed")
	clitest.CheckContains(t, kgs.Run(t, "", "config", "print", "--config", file).Want(t, cli.ExitLocal).Stdout, " http://n1.example:8080 ")
}

// A restart would fail, so the reload must not advise one.
func TestReloadOfAMistypedPath(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for _, content := range []string{
		"geoip: FILE",
		"tls-cert: FILE\ntls-key: FILE\ntls-ca: FILE",
		"http-tls-cert: FILE\nhttp-tls-key: FILE",
	} {
		r, file, _ := startedWith(t, "log-level: info")
		check.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(content, "FILE", missing)), 0o600))
		r.reload()
		clitest.CheckContains(t, r.faults.String(), "a start would fail", missing)

		check.NoError(t, os.WriteFile(file, []byte("log-level: info"), 0o600))
		r.reload()
		check.Equal(t, r.faults.String(), "")
	}
}
