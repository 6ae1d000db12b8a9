package recovery

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
)

// Damage describes what Stopped.Recover repairs in a data directory.
type Damage struct {
	Problem string
	// Lossy means that acknowledged writes may be lost. Recover then burns keys, even on the
	// only member.
	Lossy bool
	// Nameless means that the directory does not say whose it is. It is taken for that of the
	// only member that it knows, but could belong to a node that was removed.
	Nameless bool
	// Aside is the folder with the replaced files, once Recover has replaced any.
	Aside string
	// DivergedFrom is the id of a leader whose hashes in the log differ from those of this node's
	// state, or "". Recover then keeps this node's state, and burns keys, even on the only member.
	DivergedFrom string
	// Unreadable names the tables with rows that nothing can repair, as in "links, link_tags", or
	// is "". Recover then needs a call of KeepDamagedRows.
	Unreadable string
	// Lost lists the unreadable log entries that have readable ones behind them, and what the repair
	// gives up among those, such as batches of codes. It has one loss on each line.
	Lost string
}

// damaged is the repair that a Stopped has prepared. It has changed no file yet.
type damaged struct {
	Damage
	plan  *repair.Plan
	files bool           // the state or raft's files are damaged
	name  *identity.Name // nil if the identity is intact

	keepsRows bool // see KeepDamagedRows
}

// KeepDamagedRows lets Recover go on although Damage.Unreadable is set. The node then stops whenever
// it reads those rows, so it only serves to export the others.
func (s *Stopped) KeepDamagedRows() {
	if s.damage != nil {
		s.damage.keepsRows = true
	}
}

// openOrExamine opens the state and the log. If it finds damage, it prepares a repair and records that in
// s.damage. The damage may be in the state, the log, the snapshots or the identity file, or the state and the log
// may disagree. nameErr is the error from reading the identity file, or nil.
func (s *Stopped) openOrExamine(nameErr error) error {
	d := s.dir
	problem := s.openIntact(nameErr)

	var diverged *fsm.DivergedError
	if problem == nil && d.Pinned != nil {
		diverged = s.findDivergence()
	}

	switch {
	case diverged != nil:
		problem = diverged
	case problem == nil && nameErr == nil:
		if nameErr = s.checkDisk(); nameErr == nil {
			return nil
		}
	case problem == nil:
	case d.Pinned == nil, !errors.Is(problem, raftlog.ErrCorrupt) &&
		!errors.Is(problem, snapshots.ErrDamaged) &&
		!errors.Is(problem, store.ErrCorrupt):
		return problem
	}

	plan, err := d.PlanRepair()
	if errors.Is(err, repair.ErrStateLost) && len(s.members.Servers) > 1 {
		return fmt.Errorf("use another member if one has survived; %w", err)
	} else if err != nil {
		return err
	}
	problem = s.describeStateRepair(plan, problem)

	text := d.Pinned.Explain(errors.Join(nameErr, problem)).Error()
	s.damage = &damaged{
		plan:   plan,
		files:  problem != nil,
		Damage: Damage{Problem: strings.NewReplacer(raftlog.Advice, "", ": "+identity.ErrNameless.Error(), "", "\n", "; ").Replace(text)},
	}

	if diverged != nil {
		if err := s.damage.planWithoutHashes(diverged); err != nil {
			return err
		}
	}

	s.damage.Lossy = problem != nil && plan.Lossy
	s.damage.Unreadable = joinTables(plan.Unreadable)
	if row := plan.Only(); nameErr != nil && row == nil {
		return fmt.Errorf("this is one of several members, and nothing says which: %w", nameErr)
	} else if nameErr != nil {
		s.node = row.Id
		s.damage.name = &identity.Name{Node: row.Id, Disk: row.DiskId, Cluster: plan.Cluster}
		s.damage.Nameless = true
	}

	if d.ID == nil && plan.Shared { // a removed node knows the same members, but not what they did afterwards
		s.damage.Lossy = true
		s.damage.Problem += "; if this is the directory of a former member, it lacks all later changes"
	}

	d.Logs = plan.Log
	d.Stable = plan.Log
	s.last = plan.Base
	err = s.readEntries()
	s.damage.Lost = s.describeLosses(plan.Gaps)
	s.members = plan.Members.Clone()
	if s.damage.Lossy && d.ID != nil {
		s.addPeers()
	}
	return err
}

// describeStateRepair returns the problem, with what the plan does about a damaged state instead of
// the store's advice.
func (s *Stopped) describeStateRepair(plan *repair.Plan, problem error) error {
	state := s.dir.Path("state")
	var finding error
	switch {
	case plan.ReplacesState:
		return fmt.Errorf("%s is damaged; the repair rebuilds it from the log", state)
	case plan.RewritesState:
		finding = fmt.Errorf("a file in %s is damaged, but all rows are intact; the repair writes the files again", state)
	case len(plan.Unreadable) > 0:
		finding = fmt.Errorf("rows of %s in %s are damaged, and the log is too short to rebuild them", joinTables(plan.Unreadable), state)
	default:
		return problem
	}

	if errors.Is(problem, store.ErrCorrupt) {
		return finding
	}
	return errors.Join(problem, finding)
}

func joinTables(tables []store.Table) string {
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = t.String()
	}
	return strings.Join(names, ", ")
}

// addPeers adds the members that the identity remembers. They may have joined in entries that
// are lost, and be a majority that still runs.
func (s *Stopped) addPeers() {
	peers := s.dir.ID.Addresses()
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		if !slices.ContainsFunc(s.members.Servers, func(m raft.Server) bool {
			return string(m.ID) == id
		}) && id != s.node {
			s.members.Servers = append(s.members.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(peers[id])})
		}
	}
}

// openIntact opens the directory like a start, but creates no log in one that has lost its
// identity too.
func (s *Stopped) openIntact(nameErr error) error {
	d := s.dir
	if nameErr != nil {
		if err := d.RequireLog(); err != nil {
			return err
		}
	}

	if err := d.Open(); err != nil {
		return err
	}
	if err := s.readLog(); err != nil || d.Pinned == nil {
		return err
	}
	return repair.ReadState(d.DB) // Open reads few rows
}

// checkDisk returns an error if the only member's disk id differs from the one in its state. Older releases
// wrote a new identity when they started without one.
func (s *Stopped) checkDisk() error {
	d := s.dir
	row, err := d.Machine.Node(s.node)
	alone := len(s.members.Servers) == 1 && s.members.Servers[0].ID == raft.ServerID(s.node)
	if err != nil ||
		d.Pinned == nil ||
		!alone ||
		d.ID.Followed() ||
		row.GetDiskId() == "" ||
		row.Removed ||
		row.DiskId == d.ID.Name().Disk {
		return nil
	}

	return fmt.Errorf("%s does not belong to the state beside it", d.Path(identity.NameFile))
}

// finishRepair writes the repaired log to the disk, with what Recover has added to it.
func (s *Stopped) finishRepair() error {
	aside, err := s.dir.Repair(s.damage.plan)
	if err != nil {
		return err
	}
	s.damage.Aside = aside
	return s.readEntries()
}
