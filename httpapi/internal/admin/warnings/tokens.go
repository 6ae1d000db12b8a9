package warnings

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// maxNamedTokens keeps a message short if a script has created many tokens at once.
const maxNamedTokens = 5

// checkOpenNodes warns about the nodes that require no tokens, unless that looks deliberate.
func (l *List) checkOpenNodes(f Facts) {
	if f.Status.TokensRequired {
		return
	}

	othersRequire := slices.ContainsFunc(f.Status.Nodes, func(n cluster.NodeStatus) bool {
		return n.Report != nil && n.Report.RequiresTokens
	})

	for _, n := range f.Status.Nodes {
		var advice string
		switch {
		case n.Report == nil, n.Report.RequiresTokens:
			continue
		case othersRequire:
			advice = "restart it with --auth on, because other nodes require tokens"
		case n.Report.Process.Exposed:
			advice = "restart all nodes with --auth on, or with --insecure if you trust the whole network"
		default:
			continue
		}

		l.add(inMetrics, client.Warning{
			Name:  nodeOpen,
			Parts: explain(n.ID+" requires no tokens, so everybody who reaches it is an admin", run(advice, "kgs help serve")),
			Node:  n.ID,
		})
	}
}

// checkEndingTokens adds one warning for all tokens. Only admins may list tokens, so only they learn
// which ones it means.
func (l *List) checkEndingTokens(f Facts) {
	if len(f.EndingTokens) == 0 {
		return
	}

	finding := "a token " + describeExpiry(time.UnixMilli(f.EndingTokens[0].ExpiresAt), f.now())
	if len(f.EndingTokens) > 1 {
		finding += fmt.Sprintf(", as the first of %d", len(f.EndingTokens))
	}

	l.warnings = append(l.warnings, warning{
		Warning: client.Warning{
			Name:  tokenEnds,
			Parts: explain(finding, run("give its program a new token with the same name, role and limits, and revoke the old one", "kgs token list")),
		},
		source: inMetrics,
		cause:  nameTokens(f.EndingTokens),
	})
}

func nameTokens(tokens []fsm.IdentifiedToken) string {
	var names []string
	for _, token := range tokens[:min(len(tokens), maxNamedTokens)] {
		name := "id " + token.ID
		if token.Name != "" {
			name = fmt.Sprintf("%q with %s", token.Name, name)
		}
		names = append(names, name)
	}

	if others := len(tokens) - len(names); others > 0 {
		names = append(names, fmt.Sprintf("and %d more", others))
	}
	return strings.Join(names, ", ")
}
