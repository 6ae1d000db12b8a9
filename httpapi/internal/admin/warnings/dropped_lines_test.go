package warnings

import (
	"testing"
	"time"
)

func TestDroppedLines(t *testing.T) {
	droppedAgo := func(d time.Duration) func(*world) {
		return func(w *world) { w.n2.Report.Process.LastLogDrop = now.Add(-d) }
	}
	checkCases(t, []findCase{
		{"just now", droppedAgo(0), "KgsLinesDropped n2"},
		{"since the last check", droppedAgo(14 * time.Minute), "KgsLinesDropped n2"},
		{"long ago", droppedAgo(15 * time.Minute), ""},
	})
}
