package sim

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestDiffers(t *testing.T) {
	w := &world{members: []*member{{id: "n1"}, {id: "n2"}, {id: "n3", gone: true}}}
	for _, c := range []struct {
		name  string
		roles map[string]string
		sound bool
	}{
		{"as acknowledged", map[string]string{"n1": "leader", "n2": "voter"}, true},
		{"one is missing", map[string]string{"n1": "leader"}, false},
		{"one does not vote", map[string]string{"n1": "leader", "n2": "nonvoter"}, false},
		{"one was removed", map[string]string{"n1": "leader", "n2": "voter", "n3": "voter"}, false},
		{"a stranger", map[string]string{"n1": "leader", "n2": "voter", "n4": "nonvoter"}, false},
		{"no answer", map[string]string{}, false},
	} {
		if why := w.differs(c.roles); (why == "") != c.sound {
			t.Errorf("%s: got the difference %q, want a difference: %t", c.name, why, !c.sound)
		}
	}
	w.members[1].ousted = true
	if w.differs(map[string]string{"n1": "leader", "n2": "voter"}) == "" {
		t.Error("a removal was acknowledged and has not happened, and that is accepted")
	}
}

// If the voters agree on a wrong time, a new node with the right time is the odd one out.
func TestAJoinerVotesOnceItsClockIsSet(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		w := newWorld(newPlan(0, 0), logger)
		defer w.close()
		w.form()
		for _, m := range w.running() {
			m.clock.Store(int64(time.Hour))
		}
		w.start(w.add("joiner", nil))
		time.Sleep(10 * time.Second)
		if role := w.roles(w.leader())["joiner"]; role != "nonvoter" {
			t.Errorf("before its clock is set, the joiner is %q, want nonvoter", role)
		}
		w.judgeMembers()
		for _, v := range w.violations {
			t.Error(v.text)
		}
	})
}

func TestOnlyAMajorityOfVotersMakesAClockWrong(t *testing.T) {
	w := &world{members: []*member{{id: "n1"}, {id: "n2"}, {id: "n3"}, {id: "replica"}, {id: "joiner"}}}
	roles := map[string]string{"n1": "leader", "n2": "follower", "n3": "follower", "replica": "nonvoter", "joiner": "nonvoter"}
	for name, c := range map[string]struct {
		seconds []int64 // in the order of the members
		wrong   bool
	}{
		"two voters ahead":      {[]int64{91, 0, 61, 0, 0}, true},
		"two voters behind":     {[]int64{0, 600, 0, 600, 600}, true},
		"one of two is near":    {[]int64{90, 0, 60, 0, 0}, false},
		"a voter and a replica": {[]int64{0, 0, 600, 600, 0}, false},
		"scattered":             {[]int64{0, 1200, 2400, 0, 600}, false},
	} {
		for i, m := range w.members {
			m.clock.Store(c.seconds[i] * int64(time.Second))
		}
		if got := w.clockIsWrong(w.members[4], roles); got != c.wrong {
			t.Errorf("%s: wrong = %t, want %t", name, got, c.wrong)
		}
	}
}

// A fault without an effect does not count as tried.
func TestFaultsInVain(t *testing.T) {
	w := newWorld(newPlan(0, 0), logger)
	for range enoughTries {
		w.counts.fault("never", false)
		w.counts.fault("sometimes", false)
	}
	w.counts.fault("sometimes", true)
	w.counts.fault("rarely tried", false)
	sum := newTotal()
	sum.add(w)
	if vain := sum.inVain(); len(vain) != 1 || vain[0] != "never" {
		t.Errorf(`in vain: got %v, want len(vain) = 1 and vain[0] = "never"`, vain)
	}
	if n := sum.faults["sometimes"]; n != 1 || len(sum.faults) != 1 {
		t.Errorf("counted: got %v, want n = 1 and 1 fault", sum.faults)
	}
}
