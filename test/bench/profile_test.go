package bench

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// profiling reports whether the run saves CPU profiles. They come from separate measurements, whose
// figures are discarded.
func profiling() bool { return os.Getenv("KGS_BENCH_PROFILE") != "" }

// profile saves CPU profiles of the leader and of a follower during a measurement.
func (b *bench) profile(name string, c *proc.Cluster, measure func()) {
	leader := c.Leader()
	nodes := map[string]*proc.Node{"leader": leader, "follower": c.Nodes[0]}
	if c.Nodes[0] == leader {
		nodes["follower"] = c.Nodes[1]
	}
	var saved sync.WaitGroup
	defer saved.Wait()
	for role, n := range nodes {
		path := filepath.Join(resultDir(b.t), strings.ReplaceAll(name, "/", "-")+"."+role+".pprof")
		saved.Go(func() {
			time.Sleep(b.warmup)
			if err := saveProfile(n.DebugAddr, max(b.duration, time.Second), path); err != nil {
				b.t.Errorf("%s: %v", path, err)
			}
		})
	}
	measure()
}

func saveProfile(addr string, d time.Duration, path string) error {
	web := http.Client{Timeout: d + time.Minute}
	resp, err := web.Get(fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, int(d.Seconds())))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, data)
	}
	return os.WriteFile(path, data, 0o644)
}
