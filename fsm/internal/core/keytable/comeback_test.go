package keytable

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestComebackInWords(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2027, 1, 31, hour, 0, 0, 0, time.UTC) }
	for want, back := range map[string]Comeback{
		"": {},
		"1 returned key comes back at 2027-01-31T13:00:00Z":                               {1, at(13), at(13)},
		"5 returned keys come back between 2027-01-31T13:00:00Z and 2027-01-31T14:00:00Z": {5, at(13), at(14)},
		"5 returned keys come back between now and 2027-01-31T14:00:00Z":                  {5, at(11), at(14)},
		"5,000 returned keys come back now, on demand":                                    {5000, at(11), at(12)},
	} {
		check.Equal(t, back.Describe(at(12)), want)
	}
}
