package chaos

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const oracleRestore = "P1 a restore burns what came after the backup"

// noBackup returns the reason why backups cannot be created, or "".
func noBackup(r *run) string {
	if err := command(proc.Binary(r.tb), "snapshot", "save", "--help"); err != nil {
		return "this version has no command for backups"
	}
	return ""
}

// restoreBackup creates a backup, lets clients continue, and restores the backup into the running cluster,
// sometimes while the leader is killed. Changes of links are paused at both moments, so it is known which of
// them the backup contains. Clients always continue to take keys, and none may be issued twice.
func restoreBackup(r *run) []*proc.Node {
	file := filepath.Join(r.cluster.Dir, fmt.Sprintf("backup-%d", r.struck["backup and restore"]))
	defer os.Remove(file)
	r.load.still.Lock()
	r.probes.Wait()
	began := time.Now()
	err := r.snapshot("save", file)
	backup := r.history.record(oracle.Op{Kind: oracle.Backup, File: file}, began, err)
	saved := len(r.load.links.list())
	r.load.still.Unlock()
	if err != nil {
		r.violatef(oracleReply, "backup: %v", err)
		return nil
	}
	r.pause(r.between(time.Second, r.longest(10*time.Second)))
	lost := []*link{r.newLink(""), r.newLink(filepath.Base(file))}
	r.load.still.Lock()
	defer r.load.still.Unlock()
	r.probes.Wait()
	r.restore(file)
	r.restores++
	r.load.epoch.Add(1)
	for _, l := range r.load.links.list()[saved:] {
		l.doubtful.Store(true)
	}
	r.heal()
	r.probes.Wait() // heal waits only for the first probe, but the sweep reads the links of all
	r.awaitApplied()
	r.sweepLinks(r.changedSince(backup.Call))
	r.checkBurned(lost)
	return nil
}

// restoreTries is the maximum number of attempts for a restore that faults interrupt.
const restoreTries = 3

// restore retries a restore whose outcome is unknown. Restoring twice is harmless.
func (r *run) restore(file string) {
	r.tb.Helper()
	began, ended := time.Now(), make(chan error, 1)
	go func() { ended <- r.snapshot("restore", file) }()
	if r.random.IntN(3) == 0 {
		leader := r.leader()
		r.pause(r.between(0, 50*time.Millisecond))
		r.deaths++
		leader.Kill()
		defer leader.Start()
		r.logf("%s was killed during the restore", leader.ID)
	}
	err := <-ended
	for try := 1; err != nil && try < restoreTries; try++ {
		r.logf("retrying the restore: %v", err)
		err = r.snapshot("restore", file)
	}
	op := oracle.Op{Kind: oracle.Restore, File: file}
	if err != nil {
		r.history.record(op, began, client.ErrOutcomeUnknown)
		r.breakOff(oracleReply, "restore: %v", err)
	}
	r.history.record(op, began, nil)
}

// changedSince returns the keys of the links that clients have tried to create or change since a moment.
func (r *run) changedSince(moment time.Duration) []string {
	keys := map[string]bool{}
	for _, op := range r.history.Ops() {
		if op.Call >= moment && (op.Kind == oracle.Create || op.Kind == oracle.Update || op.Kind == oracle.Delete) {
			keys[cmp.Or(op.Key, op.GotKey, op.Alias, op.TakenKey)] = true
		}
	}
	delete(keys, "")
	return slices.Collect(maps.Keys(keys))
}

// snapshot runs kgs snapshot like an admin does.
func (r *run) snapshot(what, file string) error {
	cmd := exec.Command(proc.Binary(r.tb), "snapshot", what, file, "--yes", "--addr", strings.Join(r.cluster.URLs(), ","))
	cmd.Env = append(os.Environ(), "NO_PROXY=*")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("kgs snapshot %s: %w: %s", what, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// checkBurned checks that links created after the backup are gone and that their keys cannot be used again.
func (r *run) checkBurned(lost []*link) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	api := r.api()
	defer api.Close()
	for _, l := range lost {
		r.checked(oracleRestore, 1)
		for _, claim := range []client.NewLink{{Alias: l.key}, {Key: l.key}} {
			claim.URL = "https://example.org/burned"
			if _, err := api.CreateLink(ctx, claim); err == nil || inTrouble(err) {
				r.violatef(oracleRestore, "%s, the key of a link created after the backup, could be used again as %+v: %v", l.key, claim, err)
			}
		}
	}
}
