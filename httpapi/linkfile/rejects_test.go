package linkfile

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestRejectedRowsSurviveASpreadsheet(t *testing.T) {
	for record, want := range map[string]string{
		`a;b,c,d;e`: `"a;b",c,"d;e"`,
		`"a;b",c,`:  `"a;b",c,`,
		`a;b`:       `a;b`,
	} {
		check.Equal(t, string(inertRow([]byte(record), ',', false)), want)
	}
}
