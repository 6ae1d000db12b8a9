package chaos

import (
	"errors"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

func TestAStallExcusesOnlyTheLackOfALeader(t *testing.T) {
	for name, test := range map[string]struct {
		err        error
		hasStalled bool
		isExcused  bool
	}{
		"no leader after a stall":   {&client.Error{Code: client.CodeNoLeader}, true, true},
		"a timeout after a stall":   {&client.Error{Code: client.CodeTimeout}, true, true},
		"no leader without a stall": {&client.Error{Code: client.CodeNoLeader}, false, false},
		"a timeout without a stall": {&client.Error{Code: client.CodeTimeout}, false, false},
		"an answer":                 {nil, true, false},
		"an internal error":         {&client.Error{Code: client.CodeInternal}, true, false},
		"a node that is down":       {client.ErrUnreachable, true, false},
		"two different answers":     {errors.New("it redirects elsewhere"), true, false},
	} {
		want := test.err
		if test.isExcused {
			want = oracle.ErrNotRead
		}
		if got := excuseStall(test.err, test.hasStalled); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
