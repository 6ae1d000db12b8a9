package serve

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// maxFaultLength is in characters. An error can quote a file, and every poll of the node carries it.
const maxFaultLength = 500

// settingFaults are the settings and files that are wrong or not in effect while the node keeps
// running. The log names each once, and the status warns until it is repaired. It is safe for
// concurrent use.
type settingFaults struct {
	mu        sync.Mutex
	bySubject map[string]string
}

// set records the fault of a flag or a file. A nil error ends it.
func (s *settingFaults) set(subject string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err == nil {
		delete(s.bySubject, subject)
		return
	}

	if s.bySubject == nil {
		s.bySubject = map[string]string{}
	}
	s.bySubject[subject] = fmt.Sprintf("%s: %.*s", subject, maxFaultLength, display.OneLine(err))
}

// String returns all faults, or "".
func (s *settingFaults) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Values(s.bySubject)), "; ")
}
