package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/repair"
	"github.com/kgs-cluster/kgs/cluster/internal/snapshots"
)

// Damage describes what Stopped.Recover repairs in a data directory.
type Damage struct {
	Problem string
	// Lossy means that acknowledged writes may be lost. Recover then burns keys, even on the only member.
	Lossy bool
	// Nameless means that the directory does not say whose it is. It is taken for that of the only member that it
	// knows, but could belong to a node that was removed.
	Nameless bool
	// Aside is the folder with the replaced files, once Recover has replaced any.
	Aside string
}

// damaged is the repair that a Stopped has prepared. It has changed no file yet.
type damaged struct {
	Damage
	plan  *repair.Plan
	files bool           // raft's files are damaged
	name  *identity.Name // nil if the identity is sound
}

func (d *dataDir) repairDir() repair.Dir {
	return repair.Dir{Path: d.pinned.Path(d.path), DB: d.db, Machine: d.machine}
}

// replaceLostNote lets the only member of a cluster start without its snapshot note.
func (d *dataDir) replaceLostNote() error {
	replaced, err := repair.Renote(d.node, d.db, d.machine, d.logs, d.snaps)
	if replaced && err == nil {
		d.log.Warn("a file in the folder snapshots was missing, and was written again; nothing is lost")
	}
	return err
}

// canRepair reports whether the directory has a state, on a disk whose log package repair can replace.
func (d *dataDir) canRepair() bool {
	_, onDefault := d.device.(osDisk)
	_, err := d.files.Stat(filepath.Join(d.path, "state", "CURRENT-STATE"))
	return onDefault && err == nil
}

// lockNameless is lock for a directory whose identity cannot be read.
func (d *dataDir) lockNameless() (lock io.Closer, err error) {
	if err := d.pin(); err != nil {
		return nil, err
	}
	if lock, err = identity.Lock(d.files, d.path); err != nil {
		return nil, err
	}
	return lock, d.guardDisk()
}

// openOrExamine opens the state and the log. If the log, the snapshots or the identity are damaged, it prepares
// their repair. unnamed is why the identity cannot be read, or nil.
func (s *Stopped) openOrExamine(unnamed error) error {
	d := s.dir
	problem := s.openSound(unnamed)
	switch {
	case problem == nil && unnamed == nil:
		if unnamed = s.checkDisk(); unnamed == nil {
			return nil
		}
	case problem == nil:
	case d.pinned == nil, !errors.Is(problem, ErrLogCorrupt) && !errors.Is(problem, snapshots.ErrDamaged):
		return problem
	}
	plan, err := s.examine()
	if err != nil {
		return err
	}
	text := d.pinned.Explain(errors.Join(unnamed, problem)).Error()
	s.damage = &damaged{plan: plan, files: problem != nil, Damage: Damage{Problem: strings.NewReplacer(raftlog.Advice, "", ": "+identity.ErrNameless.Error(), "", "\n", "; ").Replace(text)}}
	s.damage.Lossy = problem != nil && plan.Lossy
	if row := plan.Only(); unnamed != nil && row == nil {
		return fmt.Errorf("this is one of several members, and nothing says which: %w", unnamed)
	} else if unnamed != nil {
		d.node, s.damage.name, s.damage.Nameless = row.Id, &identity.Name{Node: row.Id, Disk: row.DiskId, Cluster: plan.Cluster}, true
	}
	if d.id == nil && plan.Shared { // a removed node knows the same members, but not what they did afterwards
		s.damage.Lossy = true
		s.damage.Problem += "; if this is the directory of a former member, it lacks all later changes"
	}
	d.logs, d.stable, s.last = plan.Log, plan.Log, plan.Base
	err = s.readEntries()
	s.members = plan.Members.Clone()
	if s.damage.Lossy && d.id != nil {
		s.addPeers()
	}
	return err
}

// addPeers adds the members that the identity remembers. They may have joined in entries that are lost, and be a
// majority that still runs.
func (s *Stopped) addPeers() {
	peers := s.dir.id.Addresses()
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		if !slices.ContainsFunc(s.members.Servers, func(m raft.Server) bool { return string(m.ID) == id }) && id != s.dir.node {
			s.members.Servers = append(s.members.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(peers[id])})
		}
	}
}

// openSound opens the directory like a start, but creates no log in one that has lost its identity too.
func (s *Stopped) openSound(unnamed error) error {
	d := s.dir
	if unnamed != nil {
		if exists, err := raftlog.Exists(d.logDir()); err != nil {
			return err
		} else if !exists {
			return fmt.Errorf("%w: %s is missing or empty", ErrLogCorrupt, d.logDir())
		}
	}
	if err := d.openState(); err != nil {
		return err
	}
	return s.readLog()
}

// checkDisk returns an error if the only member has another disk than its state says. Earlier versions wrote
// a new identity when they started without one.
func (s *Stopped) checkDisk() error {
	d := s.dir
	row, err := d.machine.Node(d.node)
	alone := len(s.members.Servers) == 1 && s.members.Servers[0].ID == raft.ServerID(d.node)
	if err != nil || d.pinned == nil || !alone || row.GetDiskId() == "" || row.Removed || row.DiskId == d.id.Name().Disk {
		return nil
	}
	return fmt.Errorf("%s does not belong to the state beside it", filepath.Join(d.path, identity.NameFile))
}

func (s *Stopped) examine() (*repair.Plan, error) {
	d := s.dir
	if end := d.endLogs; end != nil {
		d.endLogs = nil
		if err := end(); err != nil {
			return nil, err
		}
	}
	if d.db == nil {
		if err := d.openMachine(); err != nil {
			return nil, err
		}
	}
	return repair.Examine(d.repairDir())
}

// restoreName writes the identity again if it is lost, and sets a wrong one aside.
func (s *Stopped) restoreName() (err error) {
	d := s.dir
	if s.damage == nil || s.damage.name == nil {
		return nil
	}
	if _, err := repair.SetAside(d.files, d.path, identity.NameFile, identity.NameFile+".damaged"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	data, err := json.MarshalIndent(s.damage.name, "", "  ")
	if err == nil {
		err = disk.ReplaceFile(d.files, filepath.Join(d.path, identity.NameFile), append(data, '\n'))
	}
	if err != nil {
		return err
	}
	if d.id != nil { // meanwhile the lock of the state keeps others out
		err, d.id = d.id.Close(), nil
	}
	if err := errors.Join(err, s.unlockNameless()); err != nil {
		return err
	}
	d.id, err = identity.Open(d.files, d.path, d.node)
	return err
}

func (s *Stopped) unlockNameless() (err error) {
	if s.nameless != nil {
		err, s.nameless = s.nameless.Close(), nil
	}
	return err
}

// finishRepair writes the repaired log to the disk, with what Recover has added to it.
func (s *Stopped) finishRepair() error {
	d := s.dir
	aside, err := s.damage.plan.Install(d.repairDir())
	if err != nil {
		return d.pinned.Explain(err)
	}
	s.damage.Aside = filepath.Join(d.path, aside)
	return s.readEntries()
}
