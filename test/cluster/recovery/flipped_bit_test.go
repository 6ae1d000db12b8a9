package recovery

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

var flipSeeds = flag.Uint64("flips", 1, "how many bits TestP3_TheAdviceForAFlippedBit flips in each kind of file")

// fileKinds are the files of a data directory that have any content.
var fileKinds = []string{
	"node.json",
	"history.json",
	"raft/raft.db",
	"raft/vote.db",
	"raft/last-write",
	"raft/log/*.wal",
	"snapshots/*.json",
	"state/CURRENT-STATE",
	"state/*/MANIFEST-*",
	"state/*/OPTIONS-*",
	"state/*/*.sst",
	pebbleLog,
}

// pebbleLog is Pebble's WAL, which is off. It only gets a trailer, when Pebble closes it.
const pebbleLog = "state/*/*.log"

// flipSetting is a cluster in which n1 is damaged.
type flipSetting struct {
	name     string
	nodes    int
	shortLog bool
	mayLose  []string // the kinds of files that have the only copy of some data
}

// A bit flips in each kind of file, and an admin does what kgs says. Then all links are there, unless
// the file had their only copy, and kgs has said that they are lost.
func TestP3_TheAdviceForAFlippedBit(t *testing.T) {
	for _, setting := range []flipSetting{
		{name: "a member with peers", nodes: 3},
		{name: "the only member", nodes: 1, mayLose: []string{"raft/log/*.wal"}},
		{name: "a short log", nodes: 1, shortLog: true, mayLose: []string{"raft/log/*.wal", "state/*/MANIFEST-*", "state/*/*.sst"}},
	} {
		for i, kind := range fileKinds {
			for seed := range *flipSeeds {
				t.Run(fmt.Sprint(setting.name, "/", strings.ReplaceAll(kind, "/", " "), "/", seed), func(t *testing.T) {
					t.Parallel()
					check.Bubble(t, func(t *testing.T) {
						r := newFlipRun(t, setting, rand.New(rand.NewPCG(seed, uint64(i))))
						r.takeDown(kind != pebbleLog && r.random.IntN(2) == 0)
						r.flip(kind)

						loss := r.followAdvice()
						if loss != "" && !slices.Contains(setting.mayLose, kind) {
							t.Errorf("kgs says %q, want a repair without a loss", loss)
						}
					})
				})
			}
		}
	}
}

// flipRun is a cluster whose node n1 gets the damage.
type flipRun struct {
	*harness.Cluster
	t      *testing.T
	random *rand.Rand
	links  map[string]string // URLs by key
	issued *harness.Keyring
}

// newFlipRun gives n1 a history with a restore and a snapshot.
func newFlipRun(t *testing.T, setting flipSetting, random *rand.Rand) *flipRun {
	r := &flipRun{
		Cluster: harness.Start(t, setting.nodes, nil),
		t:       t,
		random:  random,
		links:   map[string]string{},
		issued:  harness.NewKeyring(t),
	}
	r.WaitNewestCommands(t)

	r.write()
	harness.MustRestore(t, r.Node("n1"), harness.MustBackup(t, r.Node("n1")))
	if setting.shortLog {
		r.Stop("n1")
		shortenLog(t, r.Cluster)
		r.Restart("n1")
	}

	r.write()
	check.NoError(t, r.Node("n1").Snapshot())
	r.write()
	return r
}

func (r *flipRun) takeDown(kill bool) {
	if !kill {
		r.Stop("n1")
		return
	}

	r.Kill("n1")
	time.Sleep(time.Second) // the harness closes the node in the background
}

func (r *flipRun) write() {
	for range 3 {
		url := fmt.Sprint("http://example.com/", len(r.links))
		key := harness.MustCreate(r.t, r.Node("n1"), harness.LinkTo(url))
		r.links[key] = url
		r.issued.Add("before", key)
	}
}

// flip changes a bit in a file of a kind. It skips zeros, because most of them are unused space.
func (r *flipRun) flip(kind string) {
	paths := r.filesByKind()[kind]
	check.Greater(r.t, len(paths), 0)
	path := paths[r.random.IntN(len(paths))]
	content := check.Must(os.ReadFile(path))

	var used []int
	for at, b := range content {
		if b != 0 {
			used = append(used, at)
		}
	}

	at, bit := used[r.random.IntN(len(used))], r.random.IntN(8)
	r.t.Logf("bit %d of byte %d flips in %s", bit, at, path)
	content[at] ^= 1 << bit
	check.NoError(r.t, os.WriteFile(path, content, 0o600))
}

// filesByKind returns the paths of n1's files that have any content. It fails for an unknown kind.
func (r *flipRun) filesByKind() map[string][]string {
	found := map[string][]string{}
	dir := os.DirFS(r.Dir("n1"))
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == "ballast" || check.Must(entry.Info()).Size() == 0 {
			return err
		}

		at := slices.IndexFunc(fileKinds, func(kind string) bool { return check.Must(filepath.Match(kind, name)) })
		if at < 0 {
			return fmt.Errorf("fileKinds lacks %s", name)
		}
		found[fileKinds[at]] = append(found[fileKinds[at]], filepath.Join(r.Dir("n1"), name))
		return nil
	})
	check.NoError(r.t, err)
	return found
}

// followAdvice starts n1, and runs the commands that its errors name, until it works or kgs gives it
// up. It returns what kgs has said about a loss, or "".
func (r *flipRun) followAdvice() (loss string) {
	hasPeers := len(r.Up()) > 0
	cfg := r.Config("n1")

	for range 3 {
		err := r.tryNode(cfg)
		if err == nil {
			r.checkData(loss != "")
			return loss
		}

		r.t.Log("n1 stops:", err)
		switch advice := err.Error(); {
		case hasPeers && strings.Contains(advice, "kgs cluster rejoin"):
			r.Net.Up("n1")
			check.Must(cluster.RequestRejoin(cfg))
			cfg = check.Must(cluster.Rejoin(harness.Patient(r.t), cfg))
		case !hasPeers && strings.Contains(advice, "kgs cluster recover"):
			said, givenUp := r.recover()
			if givenUp {
				return said
			}
			loss = cmp.Or(loss, said)
		default:
			r.t.Fatal("the error has no advice")
		}
	}

	r.t.Fatal("the advice goes round in circles")
	return ""
}

// tryNode starts n1, and lets it write and read all its rows. If that stops it, tryNode returns why.
func (r *flipRun) tryNode(cfg cluster.Config) error {
	n, err := r.TryRun(cfg)
	if err != nil {
		return err
	}

	check.AwaitTrue(r.t, "n1 is ready or has stopped", func() bool { return r.Fatal("n1") != nil || harness.IsReady(n) })
	if r.Fatal("n1") == nil {
		err = harness.Create(harness.Patient(r.t), n, harness.LinkTo("http://example.com/new"), nil).Err
		for key := range r.links {
			_, _, _ = n.Link(harness.Patient(r.t), cluster.Local, key) // checkData looks at the results
		}
		_, backupErr := n.Machine().WriteBackup(io.Discard, 0)
		err = errors.Join(err, backupErr)
	}

	time.Sleep(100 * time.Millisecond) // the store reports damage on a goroutine of its own
	if fatal := r.Fatal("n1"); fatal != nil {
		r.Crash("n1")
		return fatal
	}
	check.NoError(r.t, err)
	return nil
}

// recover repairs n1. It returns what kgs says about a loss, and whether it advises a new cluster.
func (r *flipRun) recover() (loss string, givenUp bool) {
	stopped, err := cluster.OpenStopped(r.Config("n1"))
	if err != nil {
		check.Contains(r.t, err.Error(), "restore a backup", "the changes since that backup are lost")
		return err.Error(), true
	}
	defer stopped.Close()

	damage := stopped.Survivor().Damage
	check.NotEqual(r.t, damage, nil)
	r.t.Logf("the repair finds %+v", *damage)

	stopped.KeepDamagedRows()
	check.NoError(r.t, stopped.Recover(cluster.Floors{}), stopped.Close())
	if damage.Lossy || damage.Unreadable != "" {
		loss = damage.Problem
	}
	return loss, damage.Unreadable != ""
}

// checkData checks that n1 has the links, and issues no key again.
func (r *flipRun) checkData(mayLack bool) {
	for key, url := range r.links {
		_, link, err := r.Node("n1").Link(harness.Patient(r.t), cluster.Linearizable, key)
		if mayLack && errors.Is(err, fsm.ErrLinkNotFound) {
			continue
		}
		check.NoError(r.t, err)
		check.Equal(r.t, link.Url, url)
	}

	r.issued.Add("after", harness.List(harness.MustTake(r.t, r.Node("n1"), 1000))...)
	r.WaitEqual(r.t)
}
