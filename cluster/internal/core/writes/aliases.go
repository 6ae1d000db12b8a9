package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
)

// releaseAliases handles new links whose alias (a name that the client chose) happens to be a key in the
// leader's buffer. It moves these keys back to unused_keys, so that the state machine can accept the aliases.
// The caller must call done after proposing the commands.
//
// If the release fails, releaseAliases keeps all links with an alias out of the log. Otherwise the state
// machine might refuse an alias because its key is still buffered, and would replay that refusal to every
// retry.
//
// Call releaseAliases after prepare: prepare may wait for a refill, and releaseAliases blocks refills until
// done.
func (l *Leader) releaseAliases(ctx context.Context, p *prepared, wait issuer.WaitMode) (done func()) {
	var aliases []string
	var indexes []int
	for i, cmd := range p.commands {
		alias := cmd.GetCreateLink().GetAlias()
		if alias != "" && !p.isRefused(i) {
			aliases = append(aliases, alias)
			indexes = append(indexes, i)
		}
	}
	if len(aliases) == 0 {
		return func() {}
	}

	done, err := l.Issuer.ReleaseAliases(ctx, aliases, wait)
	if err != nil {
		for _, i := range indexes {
			p.refuse(i, propose.Answer{Err: err})
		}
	}
	return done
}
