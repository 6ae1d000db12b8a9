package autotls

import (
	"errors"
	"net/http"
	"regexp"
	"sync/atomic"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/kgs-cluster/kgs/internal/retryafter"
)

// refusedError is a failed order, with the header of the CA's last refusal.
type refusedError struct {
	error
	header http.Header
}

func (e refusedError) Unwrap() error { return e.error }

// retryAfter finds the end of a rate limit in a message of Let's Encrypt.
var retryAfter = regexp.MustCompile(`retry after (\d{4}-\d\d-\d\d \d\d:\d\d:\d\d) UTC`)

// advisedWait returns how long the CA wants the next order for the same name to wait, or 0 if
// it does not say.
func advisedWait(err error, now time.Time) time.Duration {
	refused, _ := errors.AsType[refusedError](err)
	found := retryAfter.FindStringSubmatch(err.Error())
	if wait := retryafter.Of(refused.header, now); wait > 0 || found == nil {
		return wait
	}

	end, _ := time.Parse(time.DateTime, found[1]) // the zero time means no wait
	return max(end.Sub(now), 0)
}

// refusalLog is a log that keeps only the header of the CA's last refusal. certmagic neither
// returns headers nor accepts an HTTP client, but it logs each response.
type refusalLog struct{ last atomic.Pointer[http.Header] }

func (*refusalLog) Enabled(zapcore.Level) bool          { return true }
func (*refusalLog) Sync() error                         { return nil }
func (l *refusalLog) With([]zapcore.Field) zapcore.Core { return l }

func (l *refusalLog) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	return checked.AddCore(e, l)
}

func (l *refusalLog) Write(_ zapcore.Entry, fields []zapcore.Field) error {
	var header http.Header
	var status int64
	for _, f := range fields {
		switch f.Key {
		case "response_headers":
			header, _ = f.Interface.(http.Header)
		case "status_code":
			status = f.Integer
		}
	}

	if status >= http.StatusBadRequest {
		l.last.Store(&header)
	}
	return nil
}
