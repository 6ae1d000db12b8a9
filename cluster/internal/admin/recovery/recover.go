package recovery

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Recover makes this node the only member of the cluster. The node leads once it is started.
//
// Recover adds two entries to the log:
//
//   - A raft configuration with only this node. It lets the node elect itself and commit all earlier entries.
//   - A command that removes the other nodes. Those nodes may have issued keys in log entries that this node lacks.
//     So the command also burns the keys that they may have issued: it marks these keys as used for good. Unless
//     the node is a copy (see DeclareCopy), the command also suspends the small key spaces (under ten billion
//     keys). They then issue no keys until an admin resumes them.
//
// After a crash, the log has both entries or neither. If it has both, the next Open normally completes the
// recovery, by recording it in the identity file. But if Recover was repairing damage or recovering a copy, the
// admin must run Recover again.
//
// The parameter floors may give a floor for each key space. A floor is a position (key number), and all unused keys
// below it are burned. Giving a floor has a second effect. If the removed nodes ever run again and meet this node
// (a split brain), one side must stop. After a recovery with a floor, the removed nodes are the side that stops.
//
// Recover also repairs the damage that the method Survivor reports. If the node is already the only member, has
// lost no entry, and gets no floor, Recover normally does only that repair, and adds no entries. The method burns
// has the exceptions, such as a copy or a diverged state.
func (s *Stopped) Recover(floors fsm.Floors) error {
	self, lost := s.splitMembers()
	if err := s.checkRecovery(self, floors); err != nil {
		return err
	}
	if err := s.prepareState(); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	if err := s.prepareIdentity(floors); err != nil {
		return err
	}

	if !s.burns(floors) {
		if !s.damage.files {
			return nil
		}
		return s.finishRepair()
	}

	entry, err := s.recoveryEntry(self, floors)
	if err != nil {
		return err
	}

	empty, err := s.countEmptyEntries()
	if err != nil {
		return fmt.Errorf("state: %w", err)
	}

	recovery := identity.Recovery{
		From:    s.last,
		Empty:   empty,
		Term:    s.term + termLeap,
		Floor:   floors.String() != "",
		Lost:    lost,
		Cluster: s.copy,
	}
	if err := s.dir.ID.PlanRecovery(recovery); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := s.appendRecovery(self, recovery.Term, entry); err != nil {
		return fmt.Errorf("log: %w", err)
	}

	// The recovery of a damaged directory is only in memory so far.
	if s.damage != nil {
		err = s.finishRepair()
	} else {
		err = s.readLog()
	}
	if err != nil {
		return err
	}

	// This lifts the fence, so it comes last.
	if err := s.dir.ID.Recover(recovery); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// countEmptyEntries returns the number of empty entries up to the end of the log. The state has counted only the
// applied ones, and the last entries of a survivor are usually not known to be committed.
func (s *Stopped) countEmptyEntries() (uint64, error) {
	state, err := s.dir.Machine.State()
	if err != nil {
		return 0, err
	}

	applied, _ := slices.BinarySearch(s.emptyAt, s.dir.Machine.Applied()+1)
	return state.EmptyEntries + uint64(len(s.emptyAt)-applied), nil
}

// splitMembers returns this node, and the addresses of the other members by id. self has no
// address if it is not a member.
func (s *Stopped) splitMembers() (self raft.Server, others map[string]string) {
	self.ID = raft.ServerID(s.node)
	others = map[string]string{}
	for _, server := range s.members.Servers {
		if server.ID == self.ID {
			self.Address = server.Address
		} else {
			others[string(server.ID)] = string(server.Address)
		}
	}
	return self, others
}

// checkRecovery refuses a recovery that is impossible or needless.
func (s *Stopped) checkRecovery(self raft.Server, floors fsm.Floors) error {
	if self.Address == "" {
		return fmt.Errorf("%w: %s is no member of the cluster any more", failure.ErrRefused, self.ID)
	}
	if d := s.damage; d != nil && d.Unreadable != "" && !d.keepsRows {
		return fmt.Errorf("%w: %s; use another member if one has survived, or add --force to start this node for an export of its links",
			failure.ErrRefused, d.Problem)
	}
	if s.damage == nil && !s.burns(floors) {
		return fmt.Errorf("%w: %s is the only member already; start it, or add --floor auto if its disk was rolled back",
			failure.ErrRefused, self.ID)
	}
	if err := floors.Fit(s.spaces); err != nil {
		return fmt.Errorf("%w: %w", failure.ErrRefused, err)
	}
	return nil
}

// prepareState writes damaged files of the state again, or marks the state if that is impossible.
func (s *Stopped) prepareState() error {
	switch d := s.damage; {
	case d == nil:
	case d.plan.RewritesState:
		return s.dir.RewriteState()
	case d.Unreadable != "":
		cause := fmt.Sprintf("rows of %s cannot be repaired, so this node only serves `kgs links export`, for a new cluster", d.Unreadable)
		return s.dir.Pinned.Explain(s.dir.DB.KeepDamage(cause))
	}
	return nil
}

// prepareIdentity restores a damaged name, and withdraws a request to rejoin. The lost name may be the only reason
// to burn keys, so a fence takes its place.
func (s *Stopped) prepareIdentity(floors fsm.Floors) error {
	d := s.dir
	if s.damage != nil && s.damage.name != nil {
		var fence *identity.Refusal
		if s.burns(floors) {
			fence = identity.InterruptedRepair(s.node)
		}
		if err := d.RestoreName(s.damage.name, fence); err != nil {
			return err
		}
	}

	if err := d.ID.WithdrawRejoin(); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// recoveryEntry returns the encoded log entry with the command RecoverCluster. As a leader does, it puts the hash
// of the state into the entry, with the log index at which the state had that hash. recoveryEntry first applies the
// log entries that are known to be committed.
//
// RecoverCluster also upgrades the cluster to this release's command set (the version of the log's commands). An
// older release cannot perform that upgrade, so it must not apply the entry. The entry's field Version therefore
// names the new command set, which makes an older release stop.
func (s *Stopped) recoveryEntry(self raft.Server, floors fsm.Floors) ([]byte, error) {
	d := s.dir
	row := &pb.Node{
		Id:      s.node,
		DiskId:  d.ID.Name().Disk,
		Cluster: string(self.Address),
		Http:    s.rows[s.node].GetHttp(),
	}
	recovery := &pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{
		Node:      row,
		Grow:      true,
		Version:   fsm.Version,
		Floor:     floors.Others,
		Floors:    floors.Named,
		AutoFloor: floors.Auto,
		Jumps:     s.settings.Jumps,
		ClusterId: s.copy,
		Disaster:  s.copy == "",
	}}}

	if err := d.Replay(); err != nil {
		return nil, fmt.Errorf("log: %w", err)
	}

	committed, chain := d.Machine.Position()
	return proto.Marshal(&pb.Entry{
		CheckIndex: committed,
		CheckChain: chain,
		Version:    fsm.Version,
		Time:       s.settings.Now().UnixMilli(),
		Node:       s.node,
		Commands:   []*pb.Command{recovery},
	})
}

// recoveryOffset is the distance from the survivor's last entry to the entry of its recovery.
const recoveryOffset = 2

// appendRecovery begins a new term, and adds the configuration and the recovery's entry to the
// log in one write.
func (s *Stopped) appendRecovery(self raft.Server, term uint64, entry []byte) error {
	d := s.dir
	if err := d.Stable.SetUint64(raftlog.CurrentTermKey, term); err != nil {
		return err
	}

	// Raft allows no gap in the log.
	var entries []*raft.Log
	for index := s.logEnd + 1; index <= s.last.Index; index++ {
		entries = append(entries, &raft.Log{Index: index, Term: term, Type: raft.LogNoop})
	}

	entries = append(entries, &raft.Log{
		Index: s.last.Index + 1,
		Term:  term,
		Type:  raft.LogConfiguration,
		Data:  raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{self}}),
	})
	for round := range uint64(d.ID.RecoveryRounds()) {
		entries = append(entries, &raft.Log{
			Index: s.last.Index + recoveryOffset + round,
			Term:  term,
			Type:  raft.LogCommand,
			Data:  entry,
		})
	}

	return d.Logs.StoreLogs(entries)
}

// burns reports whether Recover does more than repair files.
func (s *Stopped) burns(floors fsm.Floors) bool {
	id := s.dir.ID
	switch {
	case len(s.members.Servers) > 1, id != nil && id.FenceReason() != nil, floors.String() != "", s.copy != "", s.wasJoining():
		return true
	case s.damage == nil:
		return false
	}
	if s.damage.Lossy || s.damage.DivergedFrom != "" { // nobody knows which keys were issued
		return true
	}

	// An interrupted repair of an older release may have lifted a fence, and not installed the recovery.
	return id != nil && id.Hello().Lineage.NeverLed
}

// wasJoining reports whether the only member in the log is an earlier node with this id.
func (s *Stopped) wasJoining() bool {
	d := s.dir
	if d.ID == nil || !d.ID.Followed() {
		return false
	}

	roster := identity.NewRoster(d.DB, d.Machine, d.Logs)
	logEnd := raftlog.Position{Index: s.logEnd, Term: s.last.Term}
	return s.members.Servers[0].Suffrage != raft.Voter || !roster.Supports(d.ID, true, logEnd)
}

// termLeap takes the survivor to terms that the lost nodes will not reach. Otherwise their logs
// and its own could contain different entries with the same term and index.
const termLeap = 1_000_000

// FloorCosts estimates what Recover burns with these floors. It returns nil if Recover burns
// nothing.
func (s *Stopped) FloorCosts(floors fsm.Floors) []fsm.FloorCost {
	if !s.burns(floors) {
		return nil
	}
	return floors.Costs(s.latestSpaces(), s.copy == "")
}
