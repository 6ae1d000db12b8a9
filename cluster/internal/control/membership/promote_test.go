package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
)

func TestOnlyAFitNodeBecomesAVoter(t *testing.T) {
	for name, test := range map[string]struct {
		node    parttest.Node
		written uint64 // entries after the first check
	}{
		"silent":                 {node: parttest.Node{Down: true}},
		"faulty":                 {node: parttest.Node{Fault: "disk full"}},
		"another directory":      {node: parttest.Node{Disk: "emptied"}},
		"lacks its own addition": {node: parttest.Node{Lag: 1}},
		"far behind":             {node: parttest.Node{Lag: promoteLag + 1}, written: 2 * promoteLag},
	} {
		t.Run(name, func(t *testing.T) {
			withLeader(t, "n1", func(t *testing.T, l *leader) {
				l.join(joining("n2"))
				l.Set("n2", test.node)
				parttest.Go(t, l.m.Promote)
				time.Sleep(promoteTick * 3 / 2)
				if test.written > 0 {
					l.Advance(test.written)
				}
				time.Sleep(10 * promoteTick)
				l.want("n1 (n2)")
				l.Set("n2", parttest.Node{})
				time.Sleep(10 * promoteTick)
				l.want("n1 n2")
			})
		})
	}
}

func TestANodeThatAsksNotToVoteIsNotPromoted(t *testing.T) {
	withLeader(t, "n1", func(t *testing.T, l *leader) {
		r := joining("n2")
		r.NonVoter = true
		l.join(r)
		l.join(joining("n2")) // an admin repeats the join, and does not mention it
		l.join(joining("n3"))
		parttest.Go(t, l.m.Promote)
		time.Sleep(10 * promoteTick)
		l.want("n1 (n2) n3")
	})
}

func TestANodeMustPassItsChecksInARow(t *testing.T) {
	withLeader(t, "n1", func(t *testing.T, l *leader) {
		l.join(joining("n2"))
		parttest.Go(t, l.m.Promote)
		time.Sleep(promoteTick / 2)
		for check := 1; check <= 4*promoteChecks; check++ {
			l.Set("n2", parttest.Node{Down: check%promoteChecks == 0})
			time.Sleep(promoteTick)
		}
		l.want("n1 (n2)")
	})
}

// While the leader waits for one node, it applies more entries than the other may lag.
func TestAHangingNodeDoesNotKeepAnotherFromVoting(t *testing.T) {
	withLeader(t, "n1", func(t *testing.T, l *leader) {
		l.join(joining("n2"))
		l.join(joining("n3"))
		l.Set("n2", parttest.Node{Hangs: true})
		parttest.Go(t, l.m.Promote)
		for range 100 {
			time.Sleep(peers.StatusTimeout / 7)
			l.Advance(promoteLag / 4)
		}
		l.want("n1 (n2) n3")
	})
}

func TestANodeThatWasRemovedAfterItsChecksIsNotPromoted(t *testing.T) {
	withLeader(t, "n1", func(t *testing.T, l *leader) {
		l.join(joining("n2"))
		parttest.Go(t, l.m.Promote)
		l.commit = 2 * promoteChecks * promoteTick // the promotion waits for the removal
		if err := l.m.Remove(t.Context(), "n2", false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * l.commit)
		l.want("n1")
	})
}
