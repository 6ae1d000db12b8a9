package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestExpiryOfABatch(t *testing.T) {
	const in, ok = " --keyspace gifts", cli.ExitOK
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, ok, "keyspace create gifts --alphabet crockford32 --length 12 --redeemable")

	got := kgs.Run(t, "", strings.Fields("keys take -n 2 --ttl 6h --json"+in)...).Want(t, cli.ExitOK)
	var taken client.Keys
	if err := json.Unmarshal([]byte(got.Stdout), &taken); err != nil || taken.ExpiresAt.IsZero() {
		t.Fatalf("got %+v (%v), want codes with an expiry", got, err)
	}
	clitest.CheckOneLine(t, got.Stderr, "batch "+taken.Take, display.Time(taken.ExpiresAt), "in 6 hours")

	update := "codes update --take " + taken.Take + in
	verify := "codes verify --json " + taken.Keys[0] + in
	wantRun(t, ok, update+" --ttl 180d", "codes 2", "in 180 days")
	wantRun(t, ok, update+" --expires-at 2999-01-31T00:00Z", "expires 2999-01-3")
	wantRun(t, ok, verify, `"expires_at":"2999-01-31T00:00:00Z"`)
	wantRun(t, ok, update+" --expires-at never", "expires never")
	if state := wantRun(t, ok, verify); strings.Contains(state, "expires_at") {
		t.Errorf("got %s, want no expiry", state)
	}

	wantRun(t, cli.ExitServer, update+" --expires-at 2001-01-01T00:00Z", "has passed", "revoke the batch")
	wantRun(t, cli.ExitServer, "codes update --take 1 --ttl 1h"+in, "take_not_found", "kgs codes takes")
	for line, advice := range map[string]string{
		"codes update --ttl 1h" + in:            "set --take",
		update:                                  "either --ttl or --expires-at",
		update + " --ttl 1h --expires-at never": "either --ttl or --expires-at",
		update + " --ttl 0s":                    "want more than 0",
		update + " --expires-at 31.01.2999":     "or never",
	} {
		wantRun(t, cli.ExitLocal, line, advice)
	}
}

func TestStartOfABatch(t *testing.T) {
	const in, ok = " --keyspace gifts", cli.ExitOK
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, ok, "keyspace create gifts --alphabet crockford32 --length 12 --redeemable")
	wantRun(t, cli.ExitServer, "codes issue --not-before 2998-01-15 --ttl 7d"+in, "a ttl counts from now")

	got := kgs.Run(t, "", strings.Fields("codes issue --not-before 2998-01-15 --json"+in)...).Want(t, cli.ExitOK)
	var taken client.Keys
	check.NoError(t, json.Unmarshal([]byte(got.Stdout), &taken))
	clitest.CheckContains(t, got.Stderr, "batch "+taken.Take, "valid from 2998-01-1")

	redeem := "codes redeem --reference a " + taken.Keys[0] + in
	wantRun(t, cli.ExitServer, redeem, "code_not_yet")
	wantRun(t, cli.ExitServer, "codes verify "+taken.Keys[0]+in, "state not_yet", "not before 2998-01-1")
	wantRun(t, ok, "codes takes"+in, "STARTS", "2998-01-1")

	update := "codes update --take " + taken.Take + in
	wantRun(t, cli.ExitLocal, update+" --not-before never", "or now")
	wantRun(t, cli.ExitServer, update+" --ttl 1h", "not after the start")
	wantRun(t, ok, update+" --not-before 2997-01-15 --expires-at 2999-01-15T00:00Z", "not before 2997-01-1", "expires 2999-01-1")
	wantRun(t, ok, update+" --not-before now", "codes 1 expires 2999-01-1")
	wantRun(t, ok, redeem)
}

func TestDescribeTime(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for at, want := range map[time.Time]string{
		{}:                                   "never",
		now:                                  ", which has passed",
		now.Add(time.Second):                 ", in 1 second",
		now.Add(6*time.Minute - time.Second): ", in 6 minutes",
		now.Add(90 * time.Minute):            ", in 90 minutes",
		now.AddDate(0, 0, 1):                 ", in 24 hours",
		now.AddDate(400, 0, 0):               ", in 146097 days",
	} {
		if got := describeTime(at, now); !strings.HasSuffix(got, want) {
			t.Errorf("describeTime(%v) = %q, want it to end with %q", at, got, want)
		}
	}
}
