package warnings

import (
	"fmt"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// checkErasure warns about the nodes that keep the old text of links for too long.
func (l *List) checkErasure(f Facts) {
	const headline = "%s should have erased the text of deleted and edited links at %s"

	for _, n := range f.Status.Nodes {
		if n.Report == nil || n.Report.ErasureOverdue.IsZero() {
			continue
		}

		w := client.Warning{
			Name: erasureOverdue,
			Parts: explain(fmt.Sprintf(headline, n.ID, timeText(n.Report.ErasureOverdue)),
				run("read the log on its machine", logCommand)),
			Node: n.ID,
		}
		l.warnings = append(l.warnings, warning{Warning: w, source: inMetrics, cause: n.Report.ErasureProblem})
	}
}
