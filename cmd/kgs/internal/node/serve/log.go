package serve

import (
	"bytes"
	"io"
	stdlog "log"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/logqueue"
)

func (f *nodeFlags) newLogger(name, level string, w io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Name:       name,
		Level:      hclog.LevelFromString(level),
		JSONFormat: f.logFormat == "json",
		Output:     w,
	})
}

// droppedNotice returns the line that marks a gap in the log. It ignores --log-level, because the
// gap may hide lines of the audit log.
func (f *nodeFlags) droppedNotice(lines uint64) []byte {
	var notice bytes.Buffer
	f.newLogger("", "warn", &notice).Warn("log lines were dropped: check the program or the disk that receives this log", "lines", lines)
	return notice.Bytes()
}

func droppedLinesMetric(queue *logqueue.Queue) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "kgs_stderr_dropped_lines_total",
		Help: "Log lines that the node dropped, because stderr was blocked or failed.",
	}, func() float64 { return float64(queue.Dropped()) })
}

// captureStandardLog redirects package log, with which net/http would write to stderr directly.
func captureStandardLog(log hclog.Logger) {
	stdlog.SetFlags(0)
	stdlog.SetOutput(log.StandardWriter(&hclog.StandardLoggerOptions{ForceLevel: hclog.Warn}))
}
