package serve

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/geoip"
)

// geoFlag is the database of countries.
type geoFlag struct {
	path string
	file *geoip.File // nil without a path
}

func (f *geoFlag) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.path, "geoip", "", "MaxMind DB `FILE` with the countries of IP addresses, such as GeoLite2-Country.mmdb; reloaded when it changes (default: countries are unknown)")
}

func (f *geoFlag) open() (err error) {
	if f.path == "" {
		return nil
	}
	if f.file, err = geoip.Open(f.path); err != nil {
		return fmt.Errorf("--geoip: %w", err)
	}
	return nil
}

// watch returns the lookup for httpapi.Config. It reloads the file in a goroutine until ctx
// ends: when it changes, and on SIGHUP.
func (f *geoFlag) watch(ctx context.Context, log hclog.Logger, faults *settingFaults) func(netip.Addr) string {
	if f.file == nil {
		return nil
	}
	go f.keepLoaded(ctx, catchHangups(), log, faults)
	return f.file.Country
}

func (f *geoFlag) keepLoaded(ctx context.Context, hangups <-chan os.Signal, log hclog.Logger, faults *settingFaults) {
	logLoaded := func() {
		log.Info("countries loaded", "file", f.path, "built", f.file.Built().UTC().Format(time.DateOnly))
	}
	logLoaded()
	var previous error // of the last check; the same error is logged only once
	reloadOn(ctx, hangups, time.Tick(filePoll), func(asked bool) {
		loaded, err := f.file.Reload(asked)
		faults.set("--geoip", err)
		if loaded {
			logLoaded()
		} else if err != nil && (asked || previous == nil || err.Error() != previous.Error()) {
			log.Error("cannot load the new file, keeping the old countries", "reason", err)
		}
		previous = err
	})
}
