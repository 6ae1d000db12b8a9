package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
)

// releaseAliases takes the aliases of the new links out of the buffers, so that the log can accept
// them. If that fails, it keeps these links out of the log, which would store their refusal for all
// retries. The caller must call done after it has proposed the commands.
//
// It must follow prepare, which may wait for a refill.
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
