package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// dropNotice is how long a dropped line causes a warning. A check every ten minutes sees each one.
const dropNotice = 15 * time.Minute

// checkDroppedLines warns about the nodes that have recently lost lines of their log.
func (l *List) checkDroppedLines(f Facts) {
	const headline = "%s has dropped lines of its log or audit log, last at %s"

	for _, n := range f.Status.Nodes {
		if n.Report == nil || f.now().Sub(n.Report.Process.LastLogDrop) >= dropNotice {
			continue
		}

		l.add(inMetrics, client.Warning{
			Name: linesDropped,
			Parts: explain(fmt.Sprintf(headline, n.ID, timeText(n.Report.Process.LastLogDrop)),
				run("check the program or the disk that receives them", "df -h /var/log")),
			Node: n.ID,
		})
	}
}
