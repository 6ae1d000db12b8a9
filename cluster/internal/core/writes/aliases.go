package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
)

// releaseAliases handles new links whose alias (a name that the client chose) happens to be a key in the
// leader's buffer. The state machine counts buffered keys as used, and would refuse the alias. So
// releaseAliases takes these keys out of the buffer, and has them marked as unused again.
//
// A refill could put the keys back into the buffer, so releaseAliases also blocks refills. The caller must propose
// the commands, and then call the returned function to unblock refills. Calling Leader.prepare before that could
// deadlock, because it may wait for a refill.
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
		// Keep all links with an alias out of the log. Otherwise the state machine might refuse an alias
		// because its key is still buffered, and would repeat that refusal to every retry.
		for _, i := range indexes {
			p.refuse(i, propose.Answer{Err: err})
		}
	}
	return done
}
