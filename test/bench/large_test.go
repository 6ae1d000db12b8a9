package bench

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const largeMemory = 2048 // MiB

// TestLarge implements make bench-large. It prints the times and sizes that admins plan with. It fails if a
// request fails, a link is wrong, a node exceeds its memory budget, or a node needs a snapshot
// except to join.
//
// Two nodes always join. ONLY selects among the other steps: kill, restore, find and loss.
func TestLarge(t *testing.T) {
	skipUnlessAsked(t)
	o := options{links: 50_000_000}
	o.read(t)
	if o.links < 2*largeBatch {
		t.Fatalf("LINKS=%d: want at least %d", o.links, 2*largeBatch)
	}

	l := &large{tasks: &tasks{
		growth: &growth{bench: newBench(t, interruptible(t), 0, o.links)},
		past:   &history{},
		backup: filepath.Join(t.TempDir(), "backup"),
	}}
	l.startCopy(newResult(o))

	heading(slices.Concat(taskColumns, []string{"peak disk of a node, GB"})...)
	l.step("Add a second node", func() { l.joinUnderLoad("n2") })
	l.step("Add a third node", func() { l.joinUnderLoad("n3") })
	if o.only.MatchString("kill") {
		l.killLeader()
	}
	if o.only.MatchString("restore") || o.only.MatchString("loss") {
		l.backUp()
	}
	if o.only.MatchString("restore") {
		l.restoreInPlace()
	}
	if o.only.MatchString("find") {
		l.step("Build the index of `find_if_exists`", l.indexURLs)
	}
	if o.only.MatchString("loss") {
		l.restoreIntoNewCluster()
	}

	fmt.Println()
	for _, remark := range l.remarks {
		fmt.Println(remark)
	}
}

// large is the state of TestLarge.
type large struct {
	*tasks
	sample  []sampledLink
	remarks []string // results that do not fit into the table
}

// startCopy starts a cluster of one node, on a copy of the filled one.
func (l *large) startCopy(r *Result) {
	filled, sample := l.filledNode()
	l.sample = sample
	for _, link := range sample[1:] { // restoreInPlace deletes the first one
		l.must(l.past.lasting.Add(link.Key))
	}

	dir := l.t.TempDir()
	if said, err := exec.CommandContext(l.ctx, "cp", "-a", filepath.Join(filled, "n1"), dir).CombinedOutput(); err != nil {
		l.t.Fatalf("cannot copy the filled node: %v: %s", err, said)
	}
	syscall.Sync() // or the node's first syncs would wait for the copy

	fmt.Printf("\nkgs %s, %s, %d cores (%s): %s links, whose state takes %s GB.\n",
		r.Version, r.Time.Format(time.DateOnly), r.Machine.Cores, r.Machine.CPU,
		figure(float64(l.links)), figure(l.gigabytes(filepath.Join(dir, "n1", "state"))))

	l.kgs = l.cluster("kgs", largeLayout(dir))
	l.kgs().Nodes[0].Output.KeepAll()
	l.checkSample("the start")
}

// step runs a task, prints its row, and checks the cluster.
func (l *large) step(what string, task func()) {
	l.api = l.client(l.kgs().URLs())
	peakDisk := l.watchDisks()
	figures := l.besideClient(what, task)
	printRow(what, append(figures, peakDisk())...)

	l.check(what)
}

func (l *large) check(step string) {
	if peak := l.peakMemory(); peak > largeMemory {
		l.t.Errorf("%s: a node has needed %.0f MiB, with a budget of %d", step, peak, largeMemory)
	}
	for i, node := range l.kgs().Nodes {
		joins := min(i, 1)
		if count := installedSnapshots(node); count > joins {
			l.t.Fatalf("%s: %s has installed %d snapshots, want %d", step, node.ID, count, joins)
		}
	}
	l.checkSample(step)
}

// watchDisks returns a function that ends the watch, and returns the largest size that a data
// directory has had, in GB.
func (l *large) watchDisks() (peak func() float64) {
	ctx, stop := context.WithCancel(l.ctx)
	result := make(chan float64, 1)
	go func() {
		largest := 0.0
		for ctx.Err() == nil {
			for _, id := range []string{"n1", "n2", "n3"} {
				size, _ := sizeOf(filepath.Join(l.kgs().Dir, id)) // the next second has another try
				largest = max(largest, float64(size)/1e9)
			}
			time.Sleep(time.Second)
		}
		result <- largest
	}()

	return func() float64 {
		stop()
		return <-result
	}
}

func (l *large) gigabytes(path string) float64 { return float64(l.bytes(path)) / 1e9 }

func (l *large) remark(format string, args ...any) {
	l.remarks = append(l.remarks, fmt.Sprintf(format, args...))
}

// killLeader is no step, because the steady client does not retry at another node.
func (l *large) killLeader() {
	killed, err := l.failover(syscall.SIGKILL)
	l.must(err)
	l.remark("After kill -9 of the leader, the next write took %s ms, and the restart %s s.", figure(killed[value]), figure(killed[restart]))

	l.check("the failover")
}

func (l *large) backUp() {
	l.step("Back up", func() { l.command("snapshot", "save", l.backup) })
	l.remark("The backup has %s GB.", figure(l.gigabytes(l.backup)))
}

func (l *large) restoreInPlace() {
	// Without this, the sample would also pass after a restore that does nothing.
	l.command("links", "delete", l.sample[0].Key)
	l.step("Restore", func() {
		l.command("snapshot", "restore", l.backup, "--yes")
		l.awaitSums()
	})
}

// indexURLs asks for an existing link until the cluster finds it. It asks rarely, as a person
// would.
func (l *large) indexURLs() {
	want := l.sample[0]
	began := time.Now()
	proc.Until(l.t, longestTask, func() (bool, string) {
		link, err := l.api.CreateLink(l.ctx, client.NewLink{URL: want.URL, FindIfExists: true})
		if client.HasCode(err, client.CodeBusy) {
			time.Sleep(time.Since(began) / 20)
			return false, err.Error()
		}

		l.must(err)
		l.expect("the key of "+want.URL, link.Key, want.Key)
		return true, ""
	})
}
