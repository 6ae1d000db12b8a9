package remote

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// NotReady combines the results of Probe for several addresses. Its error names all nodes that
// are not ready, and each cause once. It returns nil if all are ready.
func NotReady(addrs []string, faults []error) error {
	if errors.Join(faults...) == nil {
		return nil
	}
	return notReadyError{addrs, faults}
}

type notReadyError struct {
	addrs  []string
	faults []error // by address; nil for a ready node
}

func (e notReadyError) Error() string {
	var causes []string
	addrs := map[string][]string{} // by cause
	for i, fault := range e.faults {
		if fault == nil {
			continue
		}

		cause := failedChecks(Reason(fault))
		if addrs[cause] == nil {
			causes = append(causes, cause)
		}
		addrs[cause] = append(addrs[cause], e.addrs[i])
	}

	var parts []string
	for _, cause := range causes {
		verb := "is"
		if len(addrs[cause]) > 1 {
			verb = "are"
		}
		parts = append(parts, fmt.Sprintf("%s %s not ready: %s", display.Enumerate(addrs[cause]), verb, cause))
	}
	return strings.Join(parts, "; ")
}

func (e notReadyError) Unwrap() []error {
	return slices.DeleteFunc(slices.Clone(e.faults), func(err error) bool { return err == nil })
}

// isAnyReady reports whether err is from NotReady, and one of its addresses is ready.
func isAnyReady(err error) bool {
	all, ok := errors.AsType[notReadyError](err)
	return ok && slices.Contains(all.faults, nil)
}

// checkInReport matches the start of a check in a report of /readyz?verbose.
var checkInReport = regexp.MustCompile(`, (\[[+-]\])`)

// failedChecks takes a node's readiness report, and returns the failed checks, separated by commas.
//
// It leaves out the check "caught-up" if "leader" or "cluster" failed too. A node cannot catch up without a
// leader, or before it has joined a cluster, so that failure would only distract from the cause.
func failedChecks(report string) string {
	lines := checkInReport.ReplaceAllString(strings.TrimSuffix(report, ", not ready"), "\n$1")
	isExplained := strings.Contains(report, "[-]leader ") || strings.Contains(report, "[-]cluster ")

	failed := slices.DeleteFunc(strings.Split(lines, "\n"), func(check string) bool {
		return strings.HasPrefix(check, "[+]") || isExplained && strings.HasPrefix(check, "[-]caught-up ")
	})
	return strings.Join(failed, ", ")
}
