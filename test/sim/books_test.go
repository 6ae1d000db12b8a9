package sim

import "testing"

func TestBalances(t *testing.T) {
	first, next := office{&process{}, 2}, office{&process{}, 3}
	before := balance{Lost: 12, missing: 10, office: first}
	for name, c := range map[string]struct {
		now            balance
		planned, sound bool
	}{
		"unchanged":            {before, true, true},
		"gone within a term":   {balance{Lost: 12, missing: 11, office: first}, false, false},
		"gone with a leader":   {balance{Lost: 50, missing: 50, office: next}, false, true},
		"gone at a transfer":   {balance{Lost: 50, missing: 50, office: next}, true, false},
		"gone and not counted": {balance{Lost: 49, missing: 50, office: next}, false, false},
		"returned late":        {balance{office: first}, false, true},
		"returned and kept":    {balance{missing: -1, office: first}, false, false},
	} {
		if why := c.now.fault(before, 0, c.planned); (why == "") != c.sound {
			t.Errorf("%s: got the fault %q, want a fault: %t", name, why, !c.sound)
		}
	}
}
