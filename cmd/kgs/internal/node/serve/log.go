package serve

import (
	"bytes"
	"io"
	stdlog "log"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/logqueue"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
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

// jsonError is the error of a node whose log is JSON. It is a cli.LoggedError.
type jsonError struct {
	error
	flags *nodeFlags
}

func (e jsonError) Unwrap() error { return e.error }

func (e jsonError) Log(stderr io.Writer, text string) {
	e.flags.newLogger("", "error", stderr).Error("this node cannot run", "error", text)
}

// inLogFormat lets the last line of a node have the format of its log, because a log shipper may
// drop any other line. inLogFormat(nil) is nil.
func (f *nodeFlags) inLogFormat(err error) error {
	if err == nil || f.logFormat != "json" {
		return err
	}
	return jsonError{err, f}
}

// inWantedLogFormat is inLogFormat for a mistake on the command line, which comes before the node
// has read its settings. So it reads them, and skips the wrong ones.
func inWantedLogFormat(cmd *cobra.Command, err error) error {
	if err == nil {
		return nil
	}

	f, flags := newNodeFlags()
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	_ = flags.ParseAll(cli.RawArgs(cmd), func(flag *pflag.Flag, value string) error {
		_ = flags.Set(flag.Name, value)
		return nil
	})
	_, _ = settings.Apply(flags)
	return f.inLogFormat(err)
}
