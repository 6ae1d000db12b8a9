package main

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/geoip"
)

const geoPoll = 10 * time.Second // interval between checks of the file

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

// watch returns the lookup for httpapi.Config. It reloads the file in a goroutine until ctx ends: when it changes,
// and on SIGHUP.
func (f *geoFlag) watch(ctx context.Context, log hclog.Logger) func(netip.Addr) string {
	if f.file == nil {
		return nil
	}
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	go func() {
		defer signal.Stop(hangup)
		f.keepLoaded(ctx, hangup, log)
	}()
	return f.file.Country
}

func (f *geoFlag) keepLoaded(ctx context.Context, hangup <-chan os.Signal, log hclog.Logger) {
	tick := time.NewTicker(geoPoll)
	defer tick.Stop()
	var err, reported error
	for loaded := true; ; {
		if loaded {
			log.Info("countries loaded", "file", f.path, "built", f.file.Built().UTC().Format(time.DateOnly))
		} else if err != nil && (reported == nil || err.Error() != reported.Error()) {
			log.Error("cannot load the new file, keeping the old countries", "reason", err)
		}
		select {
		case <-tick.C:
			reported = err
			loaded, err = f.file.Reload(false)
		case <-hangup:
			reported = nil
			loaded, err = f.file.Reload(true)
		case <-ctx.Done():
			return
		}
	}
}
