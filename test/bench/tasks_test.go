package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/client/load"
	"github.com/kgs-cluster/kgs/test/proc"
)

const (
	nodeMemory  = 768 << 20 // bytes, including the page cache
	steadyRate  = 200       // requests/s of the client that runs beside each task
	shortestRun = 10 * time.Second
	linksPerTag = 10
)

// TestTasks implements make bench-tasks. It measures what admins do with a large cluster, and what other
// clients notice of it.
func TestTasks(t *testing.T) {
	setting(t, "KGS_BENCH_TASKS")
	o := options{links: 1_000_000}
	o.read(t)
	k := &tasks{growth: &growth{bench: newBench(t, interruptible(t), 0, o.links)}, cgroups: newCgroups(t), backup: filepath.Join(t.TempDir(), "backup")}
	// A node reads its limit at the start, before it is moved into its cgroup.
	k.kgs = k.cluster("kgs", proc.Layout{Nodes: 3, Args: []string{"--memory-mib", fmt.Sprint(nodeMemory * 3 / 4 >> 20)}})
	k.limit(k.kgs().Nodes...)
	k.api = k.client(k.kgs().URLs())
	k.fill()

	r := newResult(o)
	fmt.Printf("\n%s, kgs %s, %d cores (%s), %s links\n\n", r.Time.Format(time.DateOnly), r.Version, r.Machine.Cores, r.Machine.CPU, figure(float64(o.links)))
	fmt.Println("| task | seconds | p99 of redirects, ms | p99 of creations, ms | slowest, ms | failed | peak memory, MiB |\n|---|---|---|---|---|---|---|")
	tenth := figure(float64(k.links / 10))
	for _, task := range []struct {
		id, what string
		repeat   bool // too short for a p99, unless it is repeated
		run      func()
	}{
		{"idle", "none", false, func() { time.Sleep(2 * shortestRun) }},
		{"list", "list 100 pages of 100 links by key", true, func() { k.pages(client.LinkQuery{}, 100) }},
		{"search", "search all links without a match", false, func() { k.pages(client.LinkQuery{Search: "no-such-word"}, k.links) }},
		{"export", "`kgs links export`", false, func() { k.command("links", "export") }},
		{"backup restore", "`kgs snapshot save`", false, func() { k.command("snapshot", "save", k.backup) }},
		{"newest", "list 100 pages of the newest links", true, func() { k.pages(client.LinkQuery{Order: client.OrderNewest}, 100) }},
		{"tags", "list " + figure(float64(k.links/10/linksPerTag)) + " tags", true, func() { k.must(k.listTags()) }},
		{"delete", "delete " + tenth + " links by tag", false, k.deleteTagged},
		{"restore", "`kgs snapshot restore`", false, func() { k.command("snapshot", "restore", k.backup, "--yes") }},
		{"join", "add a node", false, k.addNode},
	} {
		if o.only.MatchString(task.id) {
			k.measure(task.what, task.repeat, task.run)
		}
	}
	if o.only.MatchString("expire") {
		k.expire()
	}
}

// tasks is the state of TestTasks.
type tasks struct {
	*growth
	cgroups *cgroups
	api     *client.Client
	plain   *load.Keys // of links that no task deletes
	backup  string
}

func (k *tasks) limit(nodes ...*proc.Node) {
	for _, n := range nodes {
		if err := k.cgroups.limit(n.Pid(), nodeMemory); err != nil {
			k.t.Logf("%s has only its own soft memory limit: %v", n.ID, err)
		}
	}
}

// fill creates the links. A tenth of them have two tags: one in common, and one of many. Another tenth expire at the same
// moment, in a day.
func (k *tasks) fill() {
	tenth, tomorrow := k.links/10, time.Now().Add(24*time.Hour)
	var err error
	k.plain, err = k.leader().MakeLinks(k.ctx, k.urls, k.links-2*tenth, func(int) {})
	k.must(err)
	var batch []client.NewLink
	for i := range tenth {
		batch = append(batch,
			client.NewLink{URL: k.urls.Next(), Tags: []string{"campaign", fmt.Sprint("tag-", i/linksPerTag)}},
			client.NewLink{URL: k.urls.Next(), ExpiresAt: tomorrow})
		if len(batch) < 5000 && i < tenth-1 {
			continue
		}
		results, err := k.api.CreateLinks(k.ctx, batch)
		k.must(err)
		for _, r := range results {
			if r.Err != nil {
				k.t.Fatal(r.Err)
			}
		}
		batch = batch[:0]
	}
}

// measure runs a task while a steady client follows and creates links, and prints the task's row.
func (k *tasks) measure(what string, repeat bool, task func()) {
	settle(pidsOf(k.kgs())...)
	for _, pid := range pidsOf(k.kgs()) {
		k.must(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)) // resets the peak
	}
	steady, err := load.Start(k.ctx, load.Config{Clients: 32, Rate: steadyRate, Duration: time.Hour, Kinds: []string{"redirect", "create"},
		Connect: load.Target{Addrs: k.kgs().URLs()}.ConnectMix([]load.Share{
			{Weight: 1, Make: load.ReadLinks(k.plain, uniform)}, {Weight: 1, Make: load.CreateLinks(k.urls)},
		})})
	k.must(err)
	start, runs := time.Now(), 0
	for ; runs == 0 || repeat && time.Since(start) < shortestRun; runs++ {
		task()
	}
	took := time.Since(start).Seconds() / float64(runs)
	steady.Stop()
	sum, peak := steady.Wait(), 0.0
	for _, pid := range pidsOf(k.kgs()) {
		peak = max(peak, k.resident(pid, "VmHWM:"))
	}
	fmt.Printf("| %s | %s | %s | %s | %s | %d | %.0f |\n", what, figure(took),
		figure(sum.Kinds[0].Latency.P99), figure(sum.Kinds[1].Latency.P99), figure(sum.Latency.Max), sum.Failed, peak)
	if sum.Failed > 0 {
		k.t.Errorf("%s: the steady client got: %s", what, sum.FirstError)
	}
}

// pages reads the first pages of a list.
func (k *tasks) pages(q client.LinkQuery, count int) {
	for _, err := range k.api.LinkPages(k.ctx, q) {
		k.must(err)
		if count--; count == 0 {
			return
		}
	}
}

func (k *tasks) listTags() error {
	for _, err := range k.api.TagPages(k.ctx, client.TagQuery{Limit: 1000}) {
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *tasks) deleteTagged() {
	result, err := k.api.DeleteLinks(k.ctx, client.Bulk{LinkFilter: client.LinkFilter{Tag: "campaign"}})
	k.must(err)
	if result.Count != k.links/10 {
		k.t.Fatalf("%d of %d links were deleted", result.Count, k.links/10)
	}
}

func (k *tasks) addNode() {
	node := k.kgs().Join("n4")
	k.limit(node)
	node.WaitReady(30 * time.Minute)
}

// command runs kgs and discards its output.
func (k *tasks) command(args ...string) {
	var stderr strings.Builder
	cmd := exec.CommandContext(k.ctx, proc.Binary(k.t), append(args, "--addr", strings.Join(k.kgs().URLs(), ","))...)
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		k.t.Fatalf("%s: %v: %s", cmd, err, &stderr)
	}
}
