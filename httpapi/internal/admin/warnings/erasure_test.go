package warnings

import "testing"

func TestErasure(t *testing.T) {
	checkCases(t, []findCase{
		{"overdue", func(w *world) { w.n2.Report.ErasureOverdue = now.Add(-day) }, "KgsErasureOverdue n2"},
		{"waits for a backup", func(w *world) { w.n2.Report.ErasureProblem = "a backup" }, ""},
	})
}
