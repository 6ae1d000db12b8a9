package process

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// startOnSmallDisks starts three nodes, each on its own file system of 64 MiB.
func startOnSmallDisks(t *testing.T) *proc.Cluster {
	t.Helper()
	dir := t.TempDir()
	for i := range 3 {
		mount := filepath.Join(dir, fmt.Sprintf("n%d", i+1))
		if err := os.Mkdir(mount, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := mountTmpfs(mount, "64m"); err != nil {
			t.Skipf("a tmpfs of 64 MiB cannot be mounted (%v): run as root on Linux", err)
		}
		t.Cleanup(func() {
			if err := unmountTmpfs(mount); err != nil {
				t.Errorf("unmount %s: %v", mount, err)
			}
		})
	}
	return proc.Layout{Nodes: 3, Dir: dir}.Start(t)
}

// hog fills the nodes' disks, including any space that the nodes free, until over is called.
func hog(t *testing.T, nodes ...*proc.Node) (over func()) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	var hogs sync.WaitGroup
	for _, n := range nodes {
		path := filepath.Join(n.Dir, "filler")
		f, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		hogs.Go(func() {
			defer os.Remove(path)
			defer f.Close()
			zeros := make([]byte, 64<<10)
			for ctx.Err() == nil {
				if n, _ := f.Write(zeros); n == 0 {
					<-time.After(time.Millisecond)
				}
			}
		})
	}
	over = sync.OnceFunc(func() {
		stop()
		hogs.Wait()
	})
	t.Cleanup(over)
	return over
}

// clients take keys and create links at each node until they are stopped. Requests may fail or have an
// unknown outcome because of the full disks.
type clients struct {
	keys         *keySet
	links        sync.Map // acknowledged links: URL by key
	acknowledged atomic.Int64
	running      sync.WaitGroup
	end          context.CancelFunc
}

func startClients(t *testing.T, c *proc.Cluster, urlBytes int, pause time.Duration) *clients {
	ctx, stop := context.WithCancel(context.Background())
	l := &clients{keys: newKeySet(), end: stop}
	t.Cleanup(func() {
		stop()
		l.running.Wait()
	})
	for _, node := range c.Nodes {
		api := connect(t, node.URL)
		for w := range 2 {
			l.running.Go(func() {
				for i := 0; ctx.Err() == nil; i++ {
					l.once(t, api, fmt.Sprintf("https://%s.example/%d/%d/%s", node.ID, w, i, strings.Repeat("x", urlBytes)))
					time.Sleep(pause)
				}
			})
		}
	}
	return l
}

func (l *clients) once(t *testing.T, api *client.Client, url string) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	taken, err := api.Take(ctx, "", 5)
	for _, key := range taken.Keys {
		l.keys.add(t, key)
	}
	if err == nil {
		l.acknowledged.Add(1)
	}
	made, err := api.CreateLink(ctx, client.NewLink{URL: url})
	if err == nil {
		l.keys.add(t, made.Key)
		l.links.Store(made.Key, url)
		l.acknowledged.Add(1)
	}
}

func (l *clients) progress(t *testing.T, requests int64) {
	t.Helper()
	want := l.acknowledged.Load() + requests
	check.Until(t, time.Minute, func() (bool, string) {
		return l.acknowledged.Load() >= want, fmt.Sprintf("%d requests acknowledged, waiting for %d", l.acknowledged.Load(), want)
	})
}

// answer returns the status and the body of a response.
func answer(t *testing.T, method, url, body string) (status int, text string) {
	t.Helper()
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(data)
}

// refuses waits until the node reports that it is not ready because of its disk, and refuses
// changes for the same reason.
func refuses(t *testing.T, n *proc.Node) {
	t.Helper()
	proc.Until(t, time.Minute, func() (bool, string) {
		status, text := answer(t, "GET", n.URL+"/readyz?verbose", "")
		return status == 503 && strings.Contains(text, "full on "+n.ID), text
	})
	proc.Until(t, time.Minute, func() (bool, string) {
		status, text := answer(t, "POST", n.URL+"/v1/links", `{"url":"https://example.org/refused"}`)
		return status == 503 &&
			strings.Contains(text, `"disk_full"`) &&
			strings.Contains(text, "bytes free, needs"), text
	})
}

// refusesLinks is refuses for a node that may have had too little space to start. Such a node waits for more,
// and cannot say how much it needs.
func refusesLinks(t *testing.T, n *proc.Node) {
	t.Helper()
	proc.Until(t, time.Minute, func() (bool, string) {
		status, text := answer(t, "POST", n.URL+"/v1/links", `{"url":"https://example.org/refused"}`)
		return status == 503 && strings.Contains(text, `"disk_full"`), text
	})
}

// wentOn checks that the process is still the same, and that no part of it has panicked.
func wentOn(t *testing.T, n *proc.Node, pid int) {
	t.Helper()
	if !n.Running() || n.Pid() != pid {
		t.Errorf("%s ended", n.ID)
	}
	for _, word := range []string{"panic", "goroutine ", "starting again"} {
		if strings.Contains(n.Output.String(), word) {
			t.Errorf("the output of %s contains %q:\n%s", n.ID, word, n.Output)
		}
	}
}

// TestDiskFullRecoversByItself fills the disks of real nodes under load: first the leader's, then all of
// them, completely and repeatedly. Redirects continue, nothing acknowledged is lost, and no key is issued
// twice. When there is free space again, the same processes continue.
func TestDiskFullRecoversByItself(t *testing.T) {
	c := startOnSmallDisks(t)
	var pids []int
	for _, n := range c.Nodes {
		pids = append(pids, n.Pid())
	}
	api := connect(t, c.URLs()...)
	known, err := api.CreateLink(context.Background(), client.NewLink{URL: "https://example.org/known"})
	if err != nil {
		t.Fatal(err)
	}
	load := startClients(t, c, 1500, 0)
	load.progress(t, 200)
	leader := c.Leader()
	for _, full := range [][]*proc.Node{{leader}, c.Nodes, c.Nodes, c.Nodes, c.Nodes, c.Nodes} { // often enough to interrupt a flush
		over := hog(t, full...)
		for _, n := range full {
			refuses(t, n)
		}
		if len(full) == 1 {
			load.progress(t, 300) // through the other nodes
		}
		for _, n := range c.Nodes {
			checkRedirect(t, n.URL, known.Key, "https://example.org/known")
		}
		over()
		start := time.Now()
		for _, n := range c.Nodes {
			n.WaitReady(time.Minute)
		}
		load.progress(t, 300)
		t.Logf("%d disks full: all nodes are ready %s after there was free space", len(full), time.Since(start).Round(10*time.Millisecond))
	}
	load.end()
	load.running.Wait()
	proc.Until(t, time.Minute, func() (bool, string) { // until the last follower has caught up
		_, text := answer(t, "GET", leader.URL+"/v1/cluster", "")
		return strings.Count(text, `"healthy":true`) == len(c.Nodes), text
	})
	checkLinks(t, c, &load.links)
	for i, n := range c.Nodes {
		wentOn(t, n, pids[i])
	}
	t.Logf("%d requests acknowledged, %d keys, all distinct", load.acknowledged.Load(), len(load.keys.seen))
}

// TestDiskFullAtTheStart checks that a node that finds its disk full waits for free space and reports this.
func TestDiskFullAtTheStart(t *testing.T) {
	t.Parallel()
	c := startOnSmallDisks(t)
	n := c.Nodes[0]
	api := connect(t, c.Nodes[1].URL, c.Nodes[2].URL)
	if code := n.Stop(); code != 0 {
		t.Fatalf("%s ended with exit code %d, want 0", n.ID, code)
	}
	over := hog(t, n)
	made, err := api.CreateLink(context.Background(), client.NewLink{URL: "https://example.org/meanwhile"})
	if err != nil {
		t.Fatal(err)
	}
	n.Start()
	refusesLinks(t, n)
	if code := n.Stop(); code != 0 {
		t.Errorf("stopped while waiting: exit code %d, want 0", code)
	}
	n.Start()
	refusesLinks(t, n)
	over()
	n.WaitReady(time.Minute)
	checkRedirect(t, n.URL, made.Key, "https://example.org/meanwhile")
}

// TestDiskFullSyncStartsAgain: if a sync fails because the disk is full, only a new start can trust the
// files. The node restarts itself within the same process.
func TestDiskFullSyncStartsAgain(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("strace is not installed")
	}
	c := proc.Start(t, 3, "--cache-mib", "64") // the smallest cache has the smallest memtables
	n := c.Nodes[0]
	pid := n.Pid()
	// Only syncs of the state's directory fail, which follow each flush: without its log, the node would
	// not get as far as a flush.
	states, err := filepath.Glob(filepath.Join(n.Dir, "state", "state-*"))
	if err != nil || len(states) != 1 {
		t.Fatalf("got %q, %v; want 1 state and no error", states, err)
	}
	strace := exec.Command("strace", "-f", "-q", "-o", os.DevNull, "-p", fmt.Sprint(pid), "-P", states[0], "-e", "trace=fsync", "-e", "inject=fsync:error=ENOSPC")
	if err := strace.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- strace.Wait() }()
	detach := sync.OnceFunc(func() {
		strace.Process.Signal(syscall.SIGTERM)
		<-ended
	})
	t.Cleanup(detach)
	load := startClients(t, c, 10, 100*time.Millisecond)
	// The node flushes when its memory is full. Single requests would take a minute to fill it.
	api := connect(t, c.Nodes[1].URL, c.Nodes[2].URL)
	batch := slices.Repeat([]client.NewLink{{URL: "https://example.org/" + strings.Repeat("x", 1900)}}, 500)
	proc.Until(t, 5*time.Minute, func() (bool, string) { // however slow the disk is
		if len(ended) > 0 {
			t.Skip("strace may not trace another process here")
		}
		if made, err := api.CreateLinks(t.Context(), batch); err == nil && made[0].Err == nil {
			load.links.Store(made[0].Link.Key, batch[0].URL)
			answer(t, "GET", n.URL+"/v1/links/"+made[0].Link.Key, "") // waits for the node, which strace slows down
		}
		return strings.Contains(n.Output.String(), "waiting for free disk space"), n.Output.String()
	})
	refusesStart(t, n)
	detach()
	n.WaitReady(time.Minute)
	load.progress(t, 100)
	load.end()
	load.running.Wait()
	if !n.Running() || n.Pid() != pid {
		t.Errorf("%s ended", n.ID)
	}
	checkLinks(t, c, &load.links)
}

// refusesStart checks that a node that cannot start reports this to clients.
func refusesStart(t *testing.T, n *proc.Node) {
	t.Helper()
	proc.Until(t, time.Minute, func() (bool, string) {
		status, text := answer(t, "POST", n.URL+"/v1/keys", "")
		return status == 503 && strings.Contains(text, `"disk_full"`), text
	})
	if status, text := answer(t, "GET", n.URL+"/livez", ""); status != 200 {
		t.Errorf("livez: got %d %s; want status = 200", status, text)
	}
}
