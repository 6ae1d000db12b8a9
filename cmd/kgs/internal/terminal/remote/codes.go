package remote

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// LostRedemptions says why a key space redeems no voucher code, and how to change that.
func LostRedemptions(keyspace string) string {
	return fmt.Sprintf("redemptions may have been lost, so no code of %s is redeemed until an admin follows the steps in 'kgs status'", keyspace)
}

// WarnLostRedemptions prints a warning for each key space that redeems no code.
func (s *Session) WarnLostRedemptions(spaces []client.Keyspace) {
	for _, k := range spaces {
		if k.RedemptionsLost {
			fmt.Fprintf(s.Stderr, "warning: %s: %s\n", k.Name, LostRedemptions(k.Name))
		}
	}
}

// WarnPaused names the key spaces that wait for an admin after a long downtime.
func (s *Session) WarnPaused(spaces ...client.Keyspace) {
	var names []string
	var reason string
	for _, k := range spaces {
		if k.Pause != "" && (!k.Retired || k.Redeemable) {
			names = append(names, k.Name)
			reason = k.Pause
		}
	}

	if len(names) > 0 {
		fmt.Fprintf(s.Stderr, "warning: kgs has paused %s: %s\n", display.Enumerate(names), display.Printable(reason))
	}
}
