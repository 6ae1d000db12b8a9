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

// settingFaults collects the problems with settings and files that do not stop the node, such as an unreadable
// --admin-token-file. The log mentions each problem once, and the cluster's status shows a warning until the
// problem is fixed. settingFaults is safe for concurrent use.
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
