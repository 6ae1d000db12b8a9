package process

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestP3_PowerLoss has the power of the only node fail under load, again and again. The raft
// log is then what its disk may have: what was synced, and of each write after that some
// blocks. All acknowledged links must be there, and no key may come twice.
//
// After kill -9, the page cache has it all. So strace records what the process wrote to the
// log and when it synced it.
func TestP3_PowerLoss(t *testing.T) {
	if why := noRecorder(t); why != "" {
		t.Skip(why)
	}
	c := proc.Start(t, 1)
	n, keys := c.Nodes[0], newKeySet()
	if code := n.Stop(); code != 0 {
		t.Fatalf("%s ended with %d, want 0", n.ID, code)
	}
	// The log goes on from here. It is not compacted, so the state may stay as old as this.
	old := filepath.Join(c.Dir, "old")
	if err := os.CopyFS(old, os.DirFS(n.Dir)); err != nil {
		t.Fatal(err)
	}
	logs, err := filepath.Glob(filepath.Join(n.Dir, "raft", "log", "*.wal"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("the log has the files %v, want one; %v", logs, err)
	}
	log, calls := logs[0], filepath.Join(c.Dir, "calls")
	n.Binary = recorder(t, proc.Binary(t), log, calls)
	random := rand.New(rand.NewPCG(1, 2))
	var links sync.Map
	for round := range 4 {
		disk := readDisk(t, log)
		n.Start()
		n.WaitReady(30 * time.Second)
		checkLinks(t, c, &links)
		ctx, powerFails := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for id := range 4 {
			clients.Go(func() { createUntil(ctx, t, connect(t, n.URL), keys, &links, fmt.Sprint(round, "/", id)) })
		}
		time.Sleep(time.Duration(200+random.IntN(300)) * time.Millisecond)
		n.Kill()
		powerFails()
		clients.Wait()

		disk.replay(t, awaitRecord(t, calls, n.Pid()))
		if disk.syncs == 0 {
			t.Fatal("no sync of the log was recorded: this test has shown nothing")
		}
		t.Logf("%d syncs, %d writes after the last one", disk.syncs, len(disk.unsynced))
		// Term and vote were synced. The mark of the last write never is, so the old one stays.
		if err := os.Rename(filepath.Join(n.Dir, "raft", "vote.db"), filepath.Join(old, "raft", "vote.db")); err != nil {
			t.Fatal(err)
		}
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(n.Dir, os.DirFS(old)); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(log, disk.afterPowerLoss(random), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// createUntil takes keys and creates links until ctx ends.
func createUntil(ctx context.Context, t *testing.T, api *client.Client, keys *keySet, links *sync.Map, name string) {
	for i := 0; ctx.Err() == nil; i++ {
		if taken, err := api.Take(ctx, "", 2); err == nil {
			for _, key := range taken.Keys {
				keys.add(t, key)
			}
		}
		url := fmt.Sprintf("https://example.org/%s/%d", name, i)
		if made, err := api.CreateLink(ctx, client.NewLink{URL: url}); err == nil {
			keys.add(t, made.Key)
			links.Store(made.Key, url)
		}
	}
}

// noRecorder says why system calls cannot be recorded here.
func noRecorder(t *testing.T) string {
	if _, err := exec.LookPath("strace"); err != nil {
		return "strace is not installed"
	}
	if out, err := exec.Command("strace", "-D", "-f", "--seccomp-bpf", "-e", "trace=fsync", "-o", filepath.Join(t.TempDir(), "try"), "true").CombinedOutput(); err != nil || len(out) > 0 {
		return fmt.Sprintf("strace does not work here: %v %s", err, out)
	}
	return ""
}

// recorder returns a program that runs another one and records into calls what it writes
// to a file. The process is that of the program itself; strace is beside it.
func recorder(t *testing.T, program, file, calls string) string {
	path := filepath.Join(t.TempDir(), "recorded")
	script := fmt.Sprintf("#!/bin/sh\nexec strace -D -f --seccomp-bpf -xx -s %d -o '%s' -P '%s' -e trace=pwrite64,write,ftruncate,fsync,fdatasync '%s' \"$@\"\n",
		maxRecorded, calls, file, program)
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// maxRecorded is the most bytes of one write. No entry is nearly as large here.
const maxRecorded = 1 << 20

// awaitRecord returns the recorded calls once strace has seen the end of the process.
func awaitRecord(t *testing.T, calls string, pid int) (record string) {
	t.Helper()
	end := regexp.MustCompile(fmt.Sprintf(`(?m)^%d +\+\+\+ killed by SIGKILL`, pid))
	check.Until(t, 30*time.Second, func() (bool, string) {
		data, err := os.ReadFile(calls)
		record = string(data)
		return err == nil && end.MatchString(record), "strace has not seen the end of the process"
	})
	return record
}
