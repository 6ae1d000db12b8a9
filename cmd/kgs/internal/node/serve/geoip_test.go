package serve

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/geotest"
)

func TestGeoIPIsReloaded(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		f, hangup := &geoFlag{path: filepath.Join(t.TempDir(), "countries.mmdb")}, make(chan os.Signal)
		var log clitest.Buffer
		var faults settingFaults
		write := func(code string) {
			check.NoError(t, os.WriteFile(f.path, geotest.File(map[string]geotest.Record{"192.0.2.0/24": geotest.Country(code)}), 0o600))
			check.NoError(t, os.Chtimes(f.path, time.Unix(1, 0), time.Unix(1, 0)))
		}
		want := func(code string, errors int) {
			t.Helper()
			time.Sleep(3 * filePoll)
			synctest.Wait()
			if got := f.file.Country(netip.MustParseAddr("192.0.2.1")); got != code ||
				strings.Count(log.String(), "ERROR") != errors {
				t.Fatalf("%q, want %q and %d errors\n%s", got, code, errors, &log)
			}
		}
		if f.open() == nil || (&geoFlag{path: t.TempDir()}).open() == nil {
			t.Error("a missing file or a directory was accepted")
		}
		write("DE")
		check.NoError(t, f.open())
		go f.keepLoaded(t.Context(), hangup, hclog.New(&hclog.LoggerOptions{Output: &log}), &faults)
		check.NoError(t, os.Truncate(f.path, 10))
		want("DE", 1)
		check.Contains(t, faults.String(), "--geoip")
		check.NoError(t, os.Remove(f.path))
		want("DE", 2)
		write("FR")
		want("FR", 2)
		check.Equal(t, faults.String(), "")
		write("JP") // with the same size and time
		hangup <- syscall.SIGHUP
		want("JP", 2)
	})
}
