package certs

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const day = 24 * time.Hour

func TestRenewalDue(t *testing.T) {
	for lifetime, notice := range map[time.Duration]time.Duration{
		6 * day:   2 * day,
		30 * day:  10 * day,
		42 * day:  14 * day,
		825 * day: 14 * day,
	} {
		check.Bubble(t, func(t *testing.T) {
			a, dir := authority(t)
			expires, err := a.Issue("n1", nil, lifetime-clockSkew)
			check.NoError(t, err)

			withCA := filesOf(dir, "n1")
			for _, files := range []Files{withCA, {Cert: withCA.Cert, Key: withCA.Key}} {
				s, err := Open(files, "n1")
				check.NoError(t, err)
				check.Equal(t, expires.Sub(s.RenewalDue()), notice)
			}
		})
	}
}

func TestNewCertificateOfAnEndingCAIsDue(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		a, dir := authority(t)
		time.Sleep(time.Until(a.Expires()) - 10*day) // virtual time
		_, err := a.Issue("n1", nil, 6*day)
		check.NoError(t, err)

		s, err := Open(filesOf(dir, "n1"), "n1")

		check.NoError(t, err)
		check.Equal(t, a.Expires().Sub(s.RenewalDue()), 14*day)
	})
}
