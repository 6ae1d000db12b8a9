package remote

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// The error codes of problems that no node has sent.
const (
	codeUnreachable = "unreachable"
	codeFailed      = "failed"
)

// problem is the error of a command as JSON. Its fields are those of the HTTP API.
type problem struct {
	Status int    `json:"status,omitempty"` // 0 unless a node has sent the problem
	Code   string `json:"code"`
	Title  string `json:"title"`
	Detail string `json:"detail"`

	IdempotencyKey string `json:"idempotency_key,omitempty"` // for --idempotency-key
}

// problemOf returns the problem for the error of an action. An unknown outcome overrides a
// refusal, because that only concerns the last attempt.
func problemOf(err error) problem {
	p := problem{Detail: display.OneLine(err)}
	refusal, isRefusal := errors.AsType[*client.Error](err)
	fromNode := isRefusal && refusal.Code != ""

	switch {
	case fromNode && cli.IsUnknown(err) == (refusal.Code == client.CodeOutcomeUnknown):
		p.Status = refusal.Status
		p.Code = refusal.Code
		p.Title = refusal.Title
		p.Detail = refusal.Detail
	case cli.IsUnknown(err):
		p.Code = client.CodeOutcomeUnknown
		p.Title = "The outcome of the request is unknown"
		p.Detail = strings.Replace(p.Detail, client.ErrOutcomeUnknown.Error()+": ", "", 1)
	case !fromNode && (isRefusal || errors.Is(err, client.ErrUnreachable)):
		p.Code = codeUnreachable
		p.Title = "No node could be reached"
		p.Detail = strings.Replace(p.Detail, client.ErrUnreachable.Error()+": ", "", 1)
	default:
		p.Code = codeFailed
		p.Title = "The command failed"
	}
	return p
}

// printProblem prints err as JSON in place of a result. It prints nothing after a result or a
// part of one, because scripts expect all lines of an output to have the same form.
func (s *Session) printProblem(err error) {
	if s.results == nil || s.results.used.Load() {
		return
	}

	p := problemOf(err)
	if s.Cmd.Flags().Lookup("idempotency-key") != nil {
		p.IdempotencyKey = client.IdempotencyKey(err)
	}
	_ = cli.WriteJSON(s.Out.W, p) // stderr and the exit code still tell
}

// ReportUnknown marks err as an unknown outcome, and prints its problem if the format is JSON. It
// is for a command that does not use Run.
func (f *Flags) ReportUnknown(cmd *cobra.Command, err error) error {
	err = cli.Unknown(err)
	if out := f.Format.Output(cmd); out.JSON {
		_ = cli.WriteJSON(out.W, problemOf(err)) // stderr and the exit code still tell
	}
	return err
}

// resultWriter notes whether a command has printed anything.
type resultWriter struct {
	io.Writer
	used atomic.Bool
}

func (w *resultWriter) Write(p []byte) (int, error) {
	if len(p) > 0 {
		w.used.Store(true)
	}
	return w.Writer.Write(p)
}

// KeepUnknown returns the error of a request that a command has repeated itself. If the outcome
// of an earlier attempt is unknown, the failure of a later one does not make it known.
func KeepUnknown(earlier, err error) error {
	if err == nil || errors.Is(err, client.ErrOutcomeUnknown) || !errors.Is(earlier, client.ErrOutcomeUnknown) {
		return err
	}
	return fmt.Errorf("%w: %w", client.ErrOutcomeUnknown, err)
}
