package releases

import (
	"os"
	"testing"
)

// The tests that open the frozen data need processes, so only make test-real runs them.
func TestEveryReleaseHasFrozenData(t *testing.T) {
	for _, release := range All(t) {
		for _, path := range []string{release.Backup, release.Cluster} {
			if _, err := os.Stat(path); err != nil {
				t.Errorf("%s lacks frozen data; run make freeze: %v", release.Name, err)
			}
		}
		if _, err := os.Stat(release.Log); err != nil {
			t.Errorf("%s lacks a frozen log; add one with writeDrawn to golden in fsm/golden_test.go: %v", release.Name, err)
		}
	}
}
