package identity

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
)

// ErrOtherCluster is the error of a refusal for OtherCluster.
var ErrOtherCluster = errors.New("another cluster")

// Reason is why a node refuses another one. The values are sent in handshakes and stored in files.
type Reason string

// The reasons of CheckPeer, in the order in which it checks them.
const (
	OtherCluster Reason = "other-cluster"
	WrongNode    Reason = "wrong-node"    // the dialer meant another one
	SelfDial     Reason = "itself"        // the node has dialed itself
	DuplicateID  Reason = "namesake"      // it has the judge's id and another disk
	Clone        Reason = "twin"          // it has the judge's id and disk
	OtherLineage Reason = "other-lineage" // a recovery has parted the two
	MustYield    Reason = "left-behind"   // a recovery has parted the two, and the judge must stop
	Removed      Reason = "removed"       // its disk was a member, and never will be again
	Barred       Reason = "barred"        // an admin must readmit its id
	IDInUse      Reason = "occupied"      // another disk is the member with its id
	NotJoined    Reason = "not-joined"    // it is no member, and the connection is raft's
	OldCopy      Reason = "old-copy"

	// Unspecified is the reason of refusals that say nothing about the other node, such as those
	// of a node that ends.
	Unspecified Reason = "unjudged"
)

// Refusal is one node's reason not to talk to another one. Its text tells an admin what to do.
type Refusal struct {
	Reason   Reason   `json:"reason"`
	Text     string   `json:"text"`
	By       string   `json:"by,omitempty"`      // of a verdict: the address of the node that has proved it
	Winner   *Lineage `json:"winner,omitempty"`  // of a verdict with OtherLineage: the one that goes on
	Changed  bool     `json:"changed,omitempty"` // and whether this node has changes that it lacks
	Burned   bool     `json:"burned,omitempty"`  // and whether it has burned the keys of this node
	Fork     uint64   `json:"fork,omitempty"`    // and the index of the last entry that both have
	Cluster  string   `json:"cluster,omitempty"` // of a verdict with OtherCluster: the one that expects this node
	MayYield bool     `json:"-"`                 // with OtherLineage: the judge will yield if the peer's side elects a leader
	Final    bool     `json:"-"`                 // the judge would say the same if it had caught up
	Progress Progress `json:"-"`                 // with OldCopy: what the node lacks
}

func (r *Refusal) Error() string { return r.Text }

// Plain returns the text for an admin. A removal is an ordinary event, so it is not called a
// conflict. Text must still do that, because the first builds tell refusals apart by their
// beginning.
func (r *Refusal) Plain() string {
	if r.Reason != Removed {
		return r.Text
	}
	return strings.TrimPrefix(r.Text, fsm.ErrNodeConflict.Error()+": ")
}

// WithCaution returns a copy of a verdict that warns against wiping a node that may have served
// apart.
func (r Refusal) WithCaution() *Refusal {
	if !strings.Contains(r.Text, "only copy") { // a verdict may have been stored by an older build
		r.Text += onlyCopy
	}
	return &r
}

// Unwrap returns the error by which callers outside of this package know the reason, or nil.
func (r *Refusal) Unwrap() error {
	switch r.Reason {
	case OtherCluster:
		return ErrOtherCluster
	case Barred:
		return fsm.ErrNodeBarred
	case DuplicateID, Clone, OtherLineage, MustYield, Removed, IDInUse, OldCopy:
		return fsm.ErrNodeConflict
	}
	return nil
}

// refuse returns a refusal whose text begins with that of its error.
func refuse(reason Reason, sure bool, format string, args ...any) *Refusal {
	r := &Refusal{Reason: reason, Final: sure, Text: fmt.Sprintf(format, args...)}
	if err := r.Unwrap(); err != nil {
		r.Text = err.Error() + ": " + r.Text
	}
	return r
}

// Bar returns the refusal of a barred node.
func Bar(id string) *Refusal { return refuse(Barred, false, "kgs cluster replace %s", id) }

// Superseded returns the refusal of a removed directory whose id has joined again. Such a
// directory has no more right than an empty one to displace that member, so an admin must
// decide.
func Superseded(id, cluster string, sure bool) *Refusal {
	return refuse(Removed, sure, "%s was removed from cluster %s, and has joined again with another data directory; use that one, or if it is lost, run kgs cluster replace %[1]s; then %[3]s",
		id, cluster, rejoin)
}

// SecondBootstrap returns the verdict against a first node that has founded a cluster although the
// caller's expects it. A recovery lifts it, because the caller may be a forgotten node of a
// former cluster.
func SecondBootstrap(self, caller Hello) *Refusal {
	verdict := refuse(OtherCluster, true, "%s at %s expects %s in cluster %s, but %[3]s has founded cluster %[5]s, "+
		"and has the only copy of the changes that it has accepted. Start it with its right data directory. "+
		"If that is lost, run kgs cluster replace %[3]s; then %[6]s. "+
		"If %[1]s is a leftover, stop it, and run kgs cluster recover --data-dir DIR --yes here",
		caller.NodeID, caller.Address, self.NodeID, caller.ClusterID, self.ClusterID, rejoin)
	verdict.Cluster = caller.ClusterID
	return verdict
}

// Parse returns the refusal that an older build has sent as a mere text. It is never a verdict,
// because older builds take a clone's word.
func Parse(text string, sure bool) *Refusal {
	r := &Refusal{Reason: Unspecified, Text: text, Final: sure}
	for _, reason := range []Reason{OtherCluster, Barred, IDInUse} {
		if strings.HasPrefix(text, (&Refusal{Reason: reason}).Unwrap().Error()) {
			r.Reason = reason
		}
	}
	return r
}
