package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/recovery"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// Rejoin has the cluster replace a member whose data directory is damaged, refused or removed,
// and moves its data to a subdirectory. It asks the nodes of cfg.Join or cfg.InitialCluster,
// and the members that the directory remembers. It returns the Config with which to open the
// node. It refuses an intact member, unless RequestRejoin has marked it. After an error, the
// data is where it was.
func Rejoin(ctx context.Context, cfg Config) (Config, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return cfg, err
	}

	join, err := recovery.Rejoin(ctx, recovery.Member{
		Dir:       cfg.dataDir(),
		Initial:   cfg.InitialCluster,
		Join:      cfg.Join,
		HTTP:      cfg.HTTPAdvertise,
		Address:   cfg.ClusterAdvertise,
		NonVoter:  cfg.NonVoter,
		Network:   cfg.Network,
		TLS:       cfg.TLS,
		Heartbeat: cfg.Heartbeat,
		Now:       cfg.Now,
	})
	if err == nil {
		cfg.InitialCluster, cfg.Join = nil, join
	}

	return cfg, err
}

// RequestRejoin marks the data directory of a stopped node, and returns the node's id. It only
// uses the fields DataDir, Disk and Logger. The mark lasts until Rejoin or Stopped.Recover
// succeeds. It refuses a directory that is in use, a clone, and an only member that knows of no
// other node.
func RequestRejoin(cfg Config) (node string, err error) {
	return recovery.RequestRejoin(cfg.withDefaults().dataDir())
}

// RejoinRequested reports whether RequestRejoin has marked the data directory. Then call Rejoin
// before Open.
func RejoinRequested(cfg Config) bool {
	dir := cfg.withDefaults().dataDir()
	return identity.RejoinRequest(dir.Files, dir.Path) != ""
}

// Stopped is the data directory of a node that is not running. With it, one node can continue
// alone after a majority of the nodes was lost for good, or after its own log was.
//
// Its method Survivor describes the directory. Recover makes the node the only member, repairs
// the Damage, and burns the keys that lost entries may have issued; FloorCosts estimates how
// many. After DeclareCopy, Recover also gives the cluster a new id; IsCopy tells whether that
// is needed. Close unlocks the directory.
type Stopped = recovery.Stopped

// Survivor describes such a directory. Among the survivors of a lost majority, the newest has
// the highest LastTerm, and among these the highest LastIndex.
type Survivor = recovery.Survivor

// SurvivorMember is a member of the cluster according to the directory.
type SurvivorMember = recovery.SurvivorMember

// Damage describes what Stopped.Recover repairs in a data directory. If it is Lossy,
// acknowledged writes may be lost.
type Damage = recovery.Damage

// OpenStopped opens and locks the data directory in cfg. It only uses the fields DataDir, Disk,
// Logger, Now, NoJumps and Network. It changes nothing, except that it completes what a crash
// has interrupted. It refuses a directory that is in use.
func OpenStopped(cfg Config) (*Stopped, error) {
	cfg = cfg.withDefaults()
	return recovery.Open(cfg.dataDir(), recovery.Settings{Now: cfg.Now, Jumps: !cfg.NoJumps, Network: cfg.Network})
}
