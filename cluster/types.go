package cluster

import (
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/control/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keyrequests"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Level says how fresh a read must be.
type Level int

const (
	// Linearizable: the read sees everything that was acknowledged before it began.
	Linearizable Level = iota
	// Local: this node's own state, perhaps behind by the replication lag.
	// Whatever was acknowledged through this node is in it. A link that is not
	// found locally is looked for once more at level Linearizable.
	Local
)

// Idempotency is a client's Idempotency-Key with the hash of the request that
// came with it (route and body).
type Idempotency struct {
	Key         string
	Fingerprint []byte
}

// Outcome is the answer to one mutation.
type Outcome struct {
	Err      error    // nil on success
	Index    uint64   // log index; 0 when it did not go through the log
	Replayed bool     // the answer of an earlier request with the same idempotency key
	Key      string   // of the link
	Link     *pb.Link // as it is after the mutation; nil after a delete
	Count    int      // keys returned
	Found    bool     // the link was there already
}

// LinkPage is a page of links in the order of their keys.
type LinkPage struct {
	Links []fsm.KeyedLink
	Next  string // the next page starts after this key; "" at the end
	Index uint64 // the page reflects the log at least up to this index
}

// Counts are totals for the whole cluster.
type Counts struct {
	Links  uint64 // excluding deleted ones
	Misses uint64 // visits to keys without a link
}

// TakeRequest asks for Count keys of a key space ("" is the default one).
type TakeRequest struct {
	Keyspace    string
	Count       int
	Owner       string // the only owner that can return them; "": any caller with the receipt
	Idempotency *Idempotency
	Terms       CodeTerms
	// Buffered limits Idempotency to codes. Ordinary keys then come from the leader's buffer,
	// as without it.
	Buffered bool
}

// Keys are keys handed out to one caller.
type Keys struct {
	Keyspace string
	Length   int    // of one key
	Bytes    []byte // the keys, one after the other, Length bytes each
	Receipt  []byte // sealed; see fsm.Receipt
	Index    uint64 // as in Outcome
	Replayed bool
	Take     uint64 // the id of the take, in a redeemable key space
	// ExpiresAt is when the codes expire, in Unix milliseconds. It is 0 if they never do, and
	// before command set 13.
	ExpiresAt int64
}

// Count is the number of keys.
func (k Keys) Count() int { return len(k.Bytes) / k.Length }

// CreateRequest is one link to create. At most one of Create.Alias and Create.TakenKey is set.
// Without either, the link gets a generated key.
type CreateRequest struct {
	Create      *pb.CreateLink
	Idempotency *Idempotency
}

// TokenRequest asks for a token.
type TokenRequest struct {
	Role pb.Role
	Name string        // the owner
	TTL  time.Duration // to the millisecond; 0: valid for ever
	// Person makes the token a session, which needs Name and TTL. It is the display name of who
	// has signed in.
	Person string
	// MaxLinks stops the token from creating links once its owner has this many; 0: no limit.
	MaxLinks uint64
	// Domain is the only domain that the token may use, possibly fsm.DefaultDomain; "": all.
	Domain string
	// Keyspace is the only key space that the token may use; "": all.
	Keyspace string
	// Checkout limits the token to verifying, redeeming and undoing. It needs Keyspace and the
	// role KEYS.
	Checkout bool
}

// CreatedToken is a token that was made just now.
type CreatedToken struct {
	Text  string // the secret; it is known nowhere else
	ID    string
	Row   *pb.Token
	Index uint64 // as in Outcome
}

// KeyspaceRequest describes a key space to create.
type KeyspaceRequest struct {
	Name      string
	Space     keyspace.Space
	Blocklist []string // words that no key contains
	// Grow sets whether the key space continues with longer keys when it runs out; nil: the
	// state machine's default.
	Grow *bool
	// Floor is the first position to issue. Set it to replace a lost key space with the same keys.
	Floor uint64
	// RequireReceipt: a key that was taken only gets a link with the receipt that came with it.
	RequireReceipt bool
	// Redeemable: the keys are codes, see Node.ChangeCode.
	Redeemable bool
	// Restricted: the HTTP API admits only admins, and tokens that are limited to the key space.
	Restricted bool
	// Standalone: the keys may have any form, get no links, and are unique only within the key
	// space.
	Standalone bool
}

// KeyspaceChange changes the settings of a key space that are not nil.
type KeyspaceChange struct {
	Name                 string // "" is the default one
	Grow, RequireReceipt *bool  // as in KeyspaceRequest
	Floor                uint64 // no key below this position is issued from now on; 0 changes nothing
	// AcceptLostRedemptions lets a redeemable key space redeem again after a recovery or a restore.
	AcceptLostRedemptions bool
	Restricted            *bool // as in KeyspaceRequest
}

// CreatedKeyspace is the result of creating or changing a key space.
type CreatedKeyspace struct {
	Stats    KeyspaceStats
	New      bool
	Index    uint64 // as in Outcome
	Replayed bool
}

// KeyspaceStats describes a key space and its usage. Counts are in keys: Issued, Left,
// Returned, Lost, Burned, Excluded, BlockedKeys and Aliases add up to Size, and Exhausted is
// when Left reaches 0 at the Rate of the last week. Generated is Unused plus Used, the sizes of
// the two key tables. Buffered keys are in both Left and Used.
type KeyspaceStats = keyrequests.KeyspaceStats

// LengthStats is the usage of one key length of a key space.
type LengthStats = keyrequests.LengthStats

// KeyPlace is a place in the key tables of a key space.
type KeyPlace struct {
	Length   int // 0 starts at the shortest length
	Position uint64
}

// KeyRow is a row of a key table, of the positions of one length.
type KeyRow struct {
	Length int
	fsm.KeyRow
}

// Role of a node in the cluster.
type Role string

const (
	RoleLeader   Role = "leader"
	RoleFollower Role = "follower"
	RoleNonvoter Role = "nonvoter"
)

// NodeStatus is one node as the answering node sees it.
type NodeStatus struct {
	ID          string
	Role        Role
	HTTP        string // URL
	Cluster     string // host:port
	Healthy     bool   // it has answered, has no fault and makes progress
	Problem     string // why it is not healthy
	Applied     uint64
	LastContact time.Duration // since it heard from the leader; 0 on the leader
	Version     string
	Commands    uint32 // newest version of the command set that it knows, see fsm.Version
	// ClockAhead is how far its clock is ahead of Status.Clock.Nodes; 0 if unknown.
	ClockAhead time.Duration
	// OtherSide is a running node from which a recovery has parted this one, as "ID at
	// HOST:PORT"; "" if it knows none.
	OtherSide string
	// SlowWrite is how long its latest write to the log took if its disk is slow, and 0 otherwise.
	SlowWrite time.Duration
}

// Clock compares the replicated time (Cluster), by which links and tokens expire, with the
// nodes' time (Nodes). The replicated clock advances only with writes. The method Ahead returns
// how far it is ahead, or 0 if that is at most a minute. SetClock corrects it.
type Clock = clocks.Times

// Status is the cluster as the answering node sees it.
type Status struct {
	ClusterID string
	Leader    string // "" when there is none
	Term      uint64
	Commands  uint32 // version of the command set in use: all members know it
	Nodes     []NodeStatus
	Clock     Clock
	// The answering node's own state: the hash chain after the last entry that it
	// applied. At one index all nodes have the same.
	Applied, Chain uint64
}

// JoinRequest asks the cluster to take a node in. It joins as a non-voter and
// becomes a voter once it has caught up, unless NonVoter.
type JoinRequest struct {
	ID       string
	DiskID   string
	HTTP     string // URL
	Cluster  string // host:port
	NonVoter bool
}

// Check is one thing a node needs in order to serve. Unless it is OK, Detail says what is missing.
type Check = health.Check
