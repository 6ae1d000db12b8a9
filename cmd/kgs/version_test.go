package main

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestABuildWithoutATagHasTheComingNumber(t *testing.T) {
	const coming = "v" + comingRelease + "-dev"
	for name, want := range map[string]string{
		"v1.2.3":                             "v1.2.3",
		"v1.2.3-4-g1a2b3c4d":                 "v1.2.3-4-g1a2b3c4d",
		"dev":                                coming,
		"12345678":                           coming + "+12345678",
		"1a2b3c4d-dirty":                     coming + "+1a2b3c4d-dirty",
		"v0.0.0-20260102030405-0123456789ab": coming + "+0123456789ab",
		"v0.0.0-20260102030405-0123456789ab+dirty": coming + "+0123456789ab-dirty",
	} {
		check.Equal(t, withNumber(name), want)
	}
}
