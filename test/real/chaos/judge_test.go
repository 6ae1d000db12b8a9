package chaos

import (
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

func TestJudgeMedians(t *testing.T) {
	for name, test := range map[string]struct {
		times []float64
		fails bool
	}{
		"one slow recovery":   {[]float64{10, 20, 9000, 30, 20}, false},
		"most are slow":       {[]float64{10, 9000, 9000, 9000, 20}, true},
		"too few for a claim": {[]float64{9000, 9000}, false},
	} {
		r := &run{judge: newJudge(), healing: map[string][]float64{healedWrite: test.times}}
		r.judgeMedians()
		if got := len(r.found()) > 0; got != test.fails {
			t.Errorf("%s: got the violations %v, want any: %t", name, r.found(), test.fails)
		}
	}
}

func TestJudgeCalm(t *testing.T) {
	for needless, fails := range []bool{false, false, false, false, true} {
		r := &run{judge: newJudge(), calm: 8, needless: needless}
		r.judgeCalm()
		if got := slices.ContainsFunc(r.found(), func(v oracle.Violation) bool {
			return v.Oracle == oracleElections
		}); got != fails {
			t.Errorf("%d of 8 elections without a reason: violations %v", needless, r.found())
		}
	}
}
