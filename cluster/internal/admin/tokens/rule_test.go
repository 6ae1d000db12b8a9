package tokens

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Another task has asked n2 just before it lost its setting.
func TestTheRuleChangesOnlyWhileAllMembersAgree(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, on := parttest.FormedCluster(t, fsm.Version, "n1", "n2", "n3"), parttest.Node{RequiresTokens: true}
		c.Set("n1", on)
		c.Set("n2", on)
		log := hclog.NewNullLogger()
		ended := parttest.Go(t, Rule{
			Required: true,
			Machine:  c.Machine,
			Peers:    c.Peers,
			Log:      log,
			Audit:    log,
			Proposer: c.Log,
		}.Run)
		time.Sleep(ruleTick * 9 / 10)
		c.Peers.Ask(t.Context(), c.Servers()[1])
		c.Set("n2", parttest.Node{})
		c.Set("n3", on)
		for _, n2 := range []parttest.Node{{}, {Down: true}, on} {
			c.Set("n2", n2)
			time.Sleep(2 * ruleTick)
			if required := c.Machine.TokensRequired(); required != n2.RequiresTokens || ended() != required {
				t.Fatalf("with %+v, tokens are required: %t; Run has ended: %t; want %t and %t",
					n2, required, ended(), n2.RequiresTokens, required)
			}
		}
	})
}

func TestOnlyAWrittenOffOnAllMembersEndsTheRequirement(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := parttest.FormedCluster(t, fsm.Version, "n1", "n2")
		c.Log.Must(&pb.Command{Op: &pb.Command_RequireTokens{RequireTokens: &pb.RequireTokens{Required: true}}})
		log := hclog.NewNullLogger()
		rule := Rule{Machine: c.Machine, Peers: c.Peers, Log: log, Audit: log, Proposer: c.Log}

		// No member has a setting.
		parttest.Go(t, rule.Run)
		time.Sleep(2 * ruleTick)
		check.Equal(t, c.Machine.TokensRequired(), true)

		// The leader is off.
		off := parttest.Node{TokensOff: true}
		c.Set("n1", off)
		rule.Off = true
		parttest.Go(t, rule.Run)
		for _, n2 := range []parttest.Node{{}, {RequiresTokens: true}, {Down: true}, off} {
			c.Set("n2", n2)
			time.Sleep(2 * ruleTick)
			check.Equal(t, c.Machine.TokensRequired(), !n2.TokensOff)
		}
	})
}
