package strictjson

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAWholeNumberMayBeWrittenAsAFloat(t *testing.T) {
	for text, want := range map[string]uint64{
		"10.0": 10, "10.000": 10, "1e1": 10, "1.0E7": 10_000_000, "1500e-2": 15, "1e+2": 100, "-0.0": 0,
		"9007199254740993.0": 1<<53 + 1,
	} {
		var small *int
		var large uint64
		data := []byte(`{"small":` + text + `,"large":` + text + `}`)
		check.NoError(t, Decode(data, NullIsWrong, Number("small", &small), Number("large", &large)))
		check.Equal(t, uint64(*small), want)
		check.Equal(t, large, want)
	}
}

func TestARefusedNumberNamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		`"10"`:                  "want a whole number, not a string",
		"10.5":                  "want a whole number",
		"1.0000000000000000001": "want a whole number",
		"1e999999999":           "want a whole number",
		"-1":                    "-1 is out of range",
		"1e20":                  "1e20 is out of range",
		"010.0":                 "invalid JSON",
	} {
		var n uint64
		err := Decode([]byte(`{"n":`+text+`}`), NullIsWrong, Number("n", &n))
		check.Error(t, err)
		check.Contains(t, err.Error(), want)
	}
}
