package membership

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestARefusedJoinChangesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		node    parttest.Node // how n3 answers
		request func(*clusterpb.JoinRequest)
		want    error
		text    string
	}{
		"silent": {node: parttest.Node{Down: true}, want: failure.ErrRefused, text: "does not answer"},
		"older": {
			node: parttest.Node{Commands: fsm.Version - 1},
			want: failure.ErrUpgrade,
			text: "upgrade n3 first",
		},
		"another directory": {node: parttest.Node{Disk: "other"}, want: failure.ErrRefused, text: "another node"},
		"address of a member": {
			want:    failure.ErrRefused,
			text:    "is the address of n2",
			request: func(r *clusterpb.JoinRequest) { r.Cluster = parttest.Address("n2") },
		},
		"mistyped by an admin": {
			want: failure.ErrRefused,
			text: "is n4, not n3",
			request: func(r *clusterpb.JoinRequest) {
				r.Cluster = parttest.Address("n4")
				r.Disk = ""
				r.Listens = false
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLeader(t, "n1 n2", func(t *testing.T, l *leader) {
				l.Set("n3", test.node)
				r := joining("n3")
				if test.request != nil {
					test.request(r)
				}
				check.ErrorIs(t, l.m.Join(t.Context(), r), test.want, test.text)
				l.want("n1 n2")
				if row := l.row("n3"); row != nil {
					t.Errorf("it is recorded: got %v, want nil", row)
				}
			})
		})
	}
}

func TestAVoterThatJoinsAgainStaysOne(t *testing.T) {
	withLeader(t, "n1 n2", func(t *testing.T, l *leader) {
		r := joining("n2")
		l.join(r)
		r.NonVoter = true
		check.ErrorIs(t, l.m.Join(t.Context(), r), failure.ErrRefused, "is a voter")
		l.want("n1 n2")
	})
}

// The new directory has forgotten the votes of the old one.
func TestAReplacedVoterReturnsAsANonVoter(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		r := joining("n3")
		r.Disk, r.Replaces, r.Listens = "new", r.Disk, false
		l.Set("n2", parttest.Node{Down: true})
		check.ErrorIs(t, l.m.Join(t.Context(), r), failure.ErrRefused, "no healthy majority")
		l.Set("n2", parttest.Node{})
		l.join(r)
		l.want("n1 n2 (n3)")
		if row := l.row("n3"); row.DiskId != "new" || row.Removed {
			t.Errorf(`recorded: got %v, want DiskId = "new" and Removed = false`, row)
		}
	})
}

func TestACopyDoesNotReplaceItsRunningOriginal(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		r := joining("n3")
		r.Cluster, r.Disk, r.Replaces, r.Listens = "elsewhere:1", "new", r.Disk, false
		check.ErrorIs(t, l.m.Join(t.Context(), r), failure.ErrRefused, "delete the copy")
		l.want("n1 n2 n3")
	})
}

func TestWithTokensARemovedNodeStaysOutUntilItIsReadmitted(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		l.Must(&pb.Command{Op: &pb.Command_RequireTokens{RequireTokens: &pb.RequireTokens{Required: true}}})
		if err := l.m.Remove(t.Context(), "n3", false); err != nil {
			t.Fatal(err)
		}
		r := joining("n3")
		r.Disk = "new"
		l.Set("n3", parttest.Node{Disk: r.Disk})
		if err := l.m.Join(t.Context(), r); err == nil || err.Error() != identity.Bar("n3").Error() {
			t.Fatalf("a barred node joins: got %v, want %v", err, identity.Bar("n3"))
		}
		l.Must(readmission("n3"))
		l.join(r)
		l.want("n1 n2 (n3)")
	})
}

// A removal would lock the id out of a cluster that requires tokens.
func TestJoinOfAVoterAsAReplicaNamesReplace(t *testing.T) {
	withLeader(t, "n1 n2", func(t *testing.T, l *leader) {
		r := joining("n2")
		r.NonVoter = true
		check.ErrorIs(t, l.m.Join(t.Context(), r), failure.ErrRefused, "run kgs cluster replace n2,")
	})
}
