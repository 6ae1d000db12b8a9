package remote

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestHealthBlamesOnlyTheMissingLeader(t *testing.T) {
	check.Equal(t, failedChecks("[+]node ok, [-]leader none, [-]caught-up old, because of this, not ready"), "[-]leader none")
	check.Equal(t, failedChecks("[+]leader ok, [-]caught-up old, because of this, not ready"), "[-]caught-up old, because of this")
}
