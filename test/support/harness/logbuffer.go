package harness

import (
	"bytes"
	"strings"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// LogBuffer collects what nodes log. Any goroutine may use it.
type LogBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

// Wait waits until the log contains text.
func (b *LogBuffer) Wait(t *testing.T, text string) {
	t.Helper()
	check.AwaitTrue(t, "the log has "+text, func() bool { return strings.Contains(b.String(), text) })
}

func (b *LogBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *LogBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}
