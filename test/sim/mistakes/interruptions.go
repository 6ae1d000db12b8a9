package mistakes

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/cluster"
)

// tool is one run of a command on the data directory of a stopped machine. It may be interrupted.
type tool struct {
	machine *machine
	cfg     cluster.Config
	port    port

	obstacle  string               // a file that the command cannot write, or ""
	remains   atomic.Pointer[disk] // what is on the disk if the command was killed
	isBlocked bool                 // the obstacle is in place
}

func (a *admin) newTool(m *machine) *tool {
	t := &tool{machine: m, cfg: m.disk.mount(m.cfg), port: a.portOf(m)}
	t.cfg.Network = t.port
	return t
}

// maxWrites is about as many writes, syncs and renames as a recovery or a rejoin makes.
const maxWrites = 100

// obstacles are the files and folders with which a repair changes a data directory.
var obstacles = []string{"history.json.tmp", "node.json.tmp", "repair.ready"}

// planInterruption draws how a command ends early. In memory, it is killed before any one of its
// writes. The operating system's files offer no such hook. There a write fails, or the command is
// killed when it first reads the clock, which a recovery does before it changes the log.
func (a *admin) planInterruption(t *tool) {
	d := t.machine.disk
	switch {
	case d.memory != nil:
		var writes atomic.Int64
		last := 1 + a.random.Int64N(maxWrites)
		t.cfg.Disk = memoryDisk{errorfs.Wrap(d.memory, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && writes.Add(1) == last {
				t.kill()
			}
			return nil
		}))}

	case a.oneIn(2):
		t.obstacle = obstacles[a.random.IntN(len(obstacles))]

	default:
		t.cfg.Now = func() time.Time {
			t.kill()
			return time.Now()
		}
	}
}

// kill keeps the disk as it is. The command goes on, but without effect.
func (t *tool) kill() {
	if t.remains.Load() == nil {
		t.port.Kill()
		t.remains.CompareAndSwap(nil, t.machine.disk.copy())
	}
}

// block puts the obstacle in place, if there is one: a folder that is not empty.
func (t *tool) block() {
	if t.obstacle != "" {
		must(os.MkdirAll(t.machine.disk.path(t.obstacle+"/obstacle"), 0o700))
		t.isBlocked = true
	}
}

// errInterrupted is the outcome of a command that the simulation has killed or blocked.
var errInterrupted = errors.New("the command is interrupted")

// finish cleans up after a command that has returned err, and returns its outcome.
func (a *admin) finish(t *tool, err error) error {
	t.port.Kill()
	if t.isBlocked {
		t.machine.disk.remove(t.obstacle)
	}

	switch remains := t.remains.Load(); {
	case remains != nil:
		a.note("the command on %s is killed", t.machine)
		a.locked(func() { t.machine.disk = remains })
	case t.isBlocked && err != nil:
		a.note("the command on %s fails: %v", t.machine, err)
	default:
		return err
	}

	a.count("an interrupted command")
	return errInterrupted
}
