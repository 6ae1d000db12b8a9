package certs

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The clock of a bubble begins in the year 2000.
func TestWrongClock(t *testing.T) {
	_, dir := authority(t, "n1")
	issued := time.Now()

	check.Bubble(t, func(t *testing.T) {
		_, err := Open(filesOf(dir, "n1"), "n1")
		check.Error(t, err, "is this machine's clock right? It says 2000-01-01T00:00:00Z")

		time.Sleep(time.Until(issued))
		_, err = Open(filesOf(dir, "n1"), "n1")
		check.NoError(t, err)

		time.Sleep(2 * time.Hour)
		_, err = Open(filesOf(dir, "n1"), "n1")
		check.Error(t, err, "renew it, unless this machine's clock is wrong")
	})
}
