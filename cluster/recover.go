package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Stopped is the data directory of a node that is not running. With it, one node can continue
// alone after a majority of the nodes was lost for good, or after its own log was.
type Stopped struct {
	dir     *datadir.Dir
	node    string // its id
	now     func() time.Time
	jumps   bool
	stop    context.CancelFunc
	closed  sync.Once
	members raft.Configuration
	http    map[string]string // HTTP addresses by node
	spaces  []*pb.Keyspace    // in the state, or created in later log entries
	term    uint64            // the latest term in which the node has entries or has voted
	last    raftlog.Position
	logEnd  uint64 // last index of the snapshot and the log; the state may be ahead of it

	damage *damaged // nil if the directory is sound
}

// Survivor describes such a directory. Among the survivors of a lost majority, the newest has the
// highest LastTerm, and among these the highest LastIndex.
type Survivor struct {
	Node, Cluster       string
	LastTerm, LastIndex uint64
	Members             []SurvivorMember
	Damage              *Damage // nil if the directory is sound
}

// SurvivorMember is a member of the cluster according to the directory.
type SurvivorMember struct {
	ID, Cluster, HTTP string // addresses; HTTP is "" if unknown
	Voter             bool
}

// OpenStopped opens and locks the data directory in cfg. It only uses the fields DataDir, Disk,
// Logger, Now and NoJumps. It changes nothing, except that it completes what a crash has interrupted. It
// refuses a directory that is in use.
func OpenStopped(cfg Config) (*Stopped, error) {
	cfg = cfg.withDefaults()
	id, unnamed := identity.Read(cfg.Disk.Files(), cfg.DataDir)
	cfg.NodeID = id.Node
	ctx, stop := context.WithCancel(context.Background())
	s := &Stopped{dir: datadir.New(ctx, cfg.dataDir()), node: id.Node, now: cfg.Now, jumps: !cfg.NoJumps, stop: stop, http: map[string]string{}}
	if err := s.open(unnamed); err != nil {
		return nil, s.dir.Pinned.Explain(errors.Join(err, s.Close()))
	}
	return s, nil
}

// open locks and reads the directory. unnamed is the error of identity.Read.
func (s *Stopped) open(unnamed error) (err error) {
	d := s.dir
	switch {
	case unnamed == nil:
		err = d.Lock()
	case errors.Is(unnamed, identity.ErrNameless) && d.CanRepair():
		err = d.LockNameless()
	case errors.Is(unnamed, fs.ErrNotExist):
		err = fmt.Errorf("%s is not the data directory of a node: there is no %s", d.Path(), identity.NameFile)
	default:
		err = unnamed
	}
	if err != nil {
		return err
	}
	if err := s.openOrExamine(unnamed); err != nil {
		return err
	}
	if len(s.members.Servers) == 0 {
		return fmt.Errorf("%s has no state: this node never was a member of a cluster", d.Path())
	}
	return nil
}

// readLog finds the members, like raft at its start, and the last entry. After a crash, the state
// may be far behind the log.
func (s *Stopped) readLog() error {
	d := s.dir
	snapshots, err := d.Snapshots.List()
	if err != nil {
		return err
	}
	if len(snapshots) > 0 {
		s.members, s.last = snapshots[0].Configuration, raftlog.Position{Index: snapshots[0].Index, Term: snapshots[0].Term}
	}
	return s.readEntries()
}

// readEntries reads the state, and the log after s.last.
func (s *Stopped) readEntries() error {
	d := s.dir
	rows, err1 := d.Machine.Nodes()
	spaces, err2 := d.Machine.Keyspaces()
	end, err3 := d.Logs.LastIndex()
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	for _, row := range rows {
		s.http[row.Id] = row.Http
	}
	s.addSpaces(spaces...)
	for index := s.last.Index + 1; index <= end; index++ {
		var entry raft.Log
		if err := d.Logs.GetLog(index, &entry); errors.Is(err, raft.ErrLogNotFound) {
			return fmt.Errorf("%w: entry %d is neither in the log nor in a snapshot", ErrLogCorrupt, index)
		} else if err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
		switch entry.Type {
		case raft.LogConfiguration:
			var err error
			if s.members, err = raftlog.Configuration(&entry); err != nil {
				return err
			}
		case raft.LogCommand:
			if err := s.readCommands(entry.Data); err != nil {
				return fmt.Errorf("%w: entry %d: %w", ErrLogCorrupt, index, err)
			}
		}
		s.last = raftlog.Position{Index: index, Term: entry.Term}
	}
	s.logEnd = s.last.Index
	// A state received from another node may be ahead of the log.
	if applied := d.DB.Applied(); applied.Index > s.last.Index {
		s.last = raftlog.Position{Index: applied.Index, Term: max(applied.Term, s.last.Term)}
	}
	voted, err := d.Stable.GetUint64(raftlog.CurrentTermKey)
	s.term = max(voted, s.last.Term)
	return err
}

func (s *Stopped) readCommands(data []byte) error {
	var entry pb.Entry
	if err := proto.Unmarshal(data, &entry); err != nil {
		return err
	}
	for _, c := range entry.Commands {
		if node := c.GetPutNode().GetNode(); node != nil {
			s.http[node.Id] = node.Http
		}
		if space := c.GetCreateKeyspace().GetKeyspace(); space != nil { // even if the entry was refused
			s.addSpaces(space)
		}
		s.addSpaces(c.GetInitCluster().GetKeyspaces()...)
	}
	return nil
}

func (s *Stopped) addSpaces(spaces ...*pb.Keyspace) {
	for _, space := range spaces {
		if !slices.ContainsFunc(s.spaces, func(known *pb.Keyspace) bool { return known.Name == space.Name }) {
			s.spaces = append(s.spaces, space)
		}
	}
}

// Survivor describes the directory.
func (s *Stopped) Survivor() Survivor {
	found := Survivor{Node: s.node, LastTerm: s.last.Term, LastIndex: s.last.Index}
	if s.damage != nil {
		found.Damage = new(s.damage.Damage)
	}
	if s.damage != nil && s.damage.name != nil {
		found.Cluster = s.damage.name.Cluster
	} else {
		found.Cluster = s.dir.ID.Name().Cluster
	}
	for _, server := range s.members.Servers {
		found.Members = append(found.Members, SurvivorMember{
			ID: string(server.ID), Cluster: string(server.Address), HTTP: s.http[string(server.ID)], Voter: server.Suffrage == raft.Voter,
		})
	}
	return found
}

// Recover makes this node the only member of the cluster. It leads once it is started.
//
// Recover adds two entries to the log. The first is a configuration with only this node, which
// lets it elect itself and commit all earlier entries. The second is a command that removes the
// other nodes, and retires the keys that they may have issued in entries that this node does not
// have. A crash leaves both entries or none.
//
// Recover also repairs the Damage that Survivor reports. If the node is the only member and has lost no entry, it
// does nothing else, unless there is a floor.
func (s *Stopped) Recover(floors Floors) error {
	d := s.dir
	self := raft.Server{ID: raft.ServerID(s.node)}
	lost := map[string]string{}
	for _, server := range s.members.Servers {
		if server.ID == self.ID {
			self.Address = server.Address
		} else {
			lost[string(server.ID)] = string(server.Address)
		}
	}
	switch {
	case self.Address == "":
		return fmt.Errorf("%w: %s is no member of the cluster any more", ErrRefused, self.ID)
	case len(lost) == 0 && s.damage == nil && d.ID.Verdict() == nil:
		return fmt.Errorf("%w: %s is the only member already; start it", ErrRefused, self.ID)
	}
	if err := floors.Fit(s.spaces); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if s.damage != nil && s.damage.name != nil {
		if err := d.RestoreName(s.damage.name); err != nil {
			return err
		}
	}
	if !s.burns(floors) {
		if !s.damage.files {
			return nil
		}
		return s.finishRepair()
	}
	row := &pb.Node{Id: s.node, DiskId: d.ID.Name().Disk, Cluster: string(self.Address), Http: s.http[s.node]}
	recovery := &pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{
		Node: row, Grow: true, Version: fsm.Version, Floor: floors.Others, Floors: floors.Named,
		AutoFloor: floors.Auto, Jumps: s.jumps}}}
	if err := d.Replay(); err != nil {
		return fmt.Errorf("log: %w", err)
	}
	committed, chain := d.Machine.Position()
	command, err := proto.Marshal(&pb.Entry{
		CheckIndex: committed, CheckChain: chain,
		Version: max(d.Machine.Version(), fsm.Needs(recovery)), Time: s.now().UnixMilli(), Node: s.node,
		Commands: []*pb.Command{recovery},
	})
	if err != nil {
		return err
	}
	term := s.term + termLeap
	var entries []*raft.Log
	for index := s.logEnd + 1; index <= s.last.Index; index++ { // raft allows no gap
		entries = append(entries, &raft.Log{Index: index, Term: term, Type: raft.LogNoop})
	}
	alone := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{self}})
	if err := d.Stable.SetUint64(raftlog.CurrentTermKey, term); err != nil {
		return fmt.Errorf("log: %w", err)
	}
	err = d.Logs.StoreLogs(append(entries,
		&raft.Log{Index: s.last.Index + 1, Term: term, Type: raft.LogConfiguration, Data: alone},
		&raft.Log{Index: s.last.Index + 2, Term: term, Type: raft.LogCommand, Data: command},
	))
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if err := d.ID.Recover(s.last, lost); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if s.damage != nil {
		return s.finishRepair()
	}
	return s.readLog()
}

// burns reports whether Recover does more than repair files.
func (s *Stopped) burns(floors Floors) bool {
	id := s.dir.ID
	switch {
	case len(s.members.Servers) > 1, id != nil && id.Verdict() != nil:
		return true
	case s.damage == nil:
		return false
	}
	// A repair that was interrupted may have lifted a verdict, and not installed the recovery.
	return s.damage.Lossy || floors.String() != "" || id != nil && id.Card().Lineage.Untried
}

// termLeap takes the survivor to terms that the lost nodes will not reach. Otherwise their logs
// and its own could contain different entries with the same term and index.
const termLeap = 1_000_000

// Close unlocks the directory. Further calls do nothing.
func (s *Stopped) Close() (err error) {
	s.closed.Do(func() {
		s.stop()
		err = s.dir.Close()
	})
	return err
}

// FloorCosts estimates what Recover burns with these floors. It returns nil if Recover burns nothing.
func (s *Stopped) FloorCosts(floors Floors) []FloorCost {
	if !s.burns(floors) {
		return nil
	}
	return floors.Costs(s.spaces)
}
