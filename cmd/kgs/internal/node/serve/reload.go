package serve

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// catchHangups returns a channel that receives each SIGHUP from now on. While one signal waits in the channel, further
// signals are dropped. The handler stays installed until the process exits, so that a SIGHUP cannot kill the process in
// the middle of its shutdown.
func catchHangups() <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return hangups
}

// filePoll is the interval between checks of the TLS and GeoIP files.
const filePoll = 10 * time.Second

// reloadOn calls reload for each signal and each tick, until ctx ends. asked is true for a signal.
func reloadOn(ctx context.Context, hangups <-chan os.Signal, ticks <-chan time.Time, reload func(asked bool)) {
	for {
		select {
		case <-ticks:
			reload(false)
		case <-hangups:
			reload(true)
		case <-ctx.Done():
			return
		}
	}
}

// reloader reloads the settings of a running node. Only the configuration file can have
// changed: the command line and environment of a process stay the same.
type reloader struct {
	given   []*pflag.Flag     // from the command line
	running map[string]string // current values by flag
	log     hclog.Logger
	faults  *settingFaults
}

// newReloader must be called with the flags that started the node.
func newReloader(flags *pflag.FlagSet, from settings.Sources, log hclog.Logger, faults *settingFaults) *reloader {
	r := &reloader{running: map[string]string{}, log: log, faults: faults}
	flags.VisitAll(func(flag *pflag.Flag) {
		r.running[flag.Name] = settings.Text(flag)
		if from.IsFlag(flag.Name) {
			r.given = append(r.given, flag)
		}
	})
	return r
}

// reload applies the settings that can change while the node runs, and names the others.
// Invalid settings change nothing.
func (r *reloader) reload() {
	next, flags, err := r.read()
	if err != nil {
		r.log.Error("reload failed, settings unchanged", "reason", display.OneLine(err))
		r.faults.set("--config", fmt.Errorf("a start would fail; repair this, and reload again: %w", err))
		return
	}

	var applied, restart []string
	flags.VisitAll(func(flag *pflag.Flag) {
		text := settings.Text(flag)
		switch {
		case text == r.running[flag.Name]:
		case flag.Name == "log-level":
			r.log.SetLevel(hclog.LevelFromString(next.logLevel))
			r.running[flag.Name] = text
			applied = append(applied, flag.Name)
		default:
			restart = append(restart, flag.Name)
		}
	})

	if len(applied) > 0 {
		r.log.Info("settings applied", "settings", strings.Join(applied, ","))
	}

	var pending error
	if len(restart) > 0 {
		r.log.Warn("some changed settings need a restart", "settings", strings.Join(restart, ","))
		pending = fmt.Errorf("restart the node to apply %s", strings.Join(restart, ", "))
	}
	r.faults.set("--config", pending)

	if len(applied)+len(restart) == 0 {
		r.log.Info("settings reloaded, none has changed")
	}
}

// read reads and checks the settings, and the files that they name, like a start.
func (r *reloader) read() (*nodeFlags, *pflag.FlagSet, error) {
	f, flags := newNodeFlags()
	for _, flag := range r.given {
		if err := flags.Set(flag.Name, settings.Text(flag)); err != nil {
			return nil, nil, err
		}
	}
	from, err := settings.Apply(flags)
	if err != nil {
		return nil, nil, err
	}
	_, _, err = f.check()
	return f, flags, from.Explain(err)
}
