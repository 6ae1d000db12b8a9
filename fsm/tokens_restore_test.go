package fsm

import (
	"bytes"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/refmodel"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestARestoreBringsTheRevocationsOfItsBackup(t *testing.T) {
	for _, asJob := range []bool{false, true} {
		leaked, early, good := NewToken(), NewToken(), NewToken()
		lost := newDriver(t)
		lost.apply(supply(leaked, 0), supply(early, 0), supply(good, 0), revokeToken(idOf(leaked)), revokeToken(idOf(early)))
		generated := lost.createAndRevoke(1, "")
		file := lost.backup()
		check.Equal(t, len(check.Must(InspectBackup(bytes.NewReader(file))).RevokedTokens), 3)

		// The new cluster has got one of the secrets before the restore, under another id.
		d := elsewhere(t)
		renamed := withID("AAAAAAAA", early)
		d.ok(supply(renamed, 0))
		if asJob {
			d.ok(d.stageJob(file, 1000))
		} else {
			d.restored(file, 1000)
		}

		check.False(t, d.m.HasToken(idOf(renamed), d.now), "a revoked secret is valid")
		check.False(t, d.m.HasToken(idOf(good), d.now), "the backup has brought a valid token")
		for _, text := range []string{leaked, early, renamed, generated} {
			d.refused(pb.Code_TOKEN_REVOKED, supply(text, 0))
		}
		d.ok(supply(good, 0))

		// The next backup passes them on, and a second restore adds nothing.
		d.restored(file, 1000)
		check.Equal(t, len(check.Must(InspectBackup(bytes.NewReader(d.backup()))).RevokedTokens), 3)
	}
}

// A member of the previous release ignores the list, so all members must.
func TestARestoreDuringAnUpgradeBringsNoRevocations(t *testing.T) {
	leaked := NewToken()
	lost := driverOf(t, cmdset.RestoredRevocations-1)
	lost.apply(supply(leaked, 0), revokeToken(idOf(leaked)))

	d := driverOf(t, cmdset.RestoredRevocations-1)
	d.restored(lost.backup(), 1000)
	d.ok(supply(leaked, 0))
}

func TestRestoredRevocationsDisplaceNone(t *testing.T) {
	const bound = 10_000
	lost := newDriver(t)
	lost.createAndRevoke(5, "") // the ring wraps around
	oldest := lost.createAndRevoke(1, "")
	second := lost.createAndRevoke(bound-2, "")
	newest := lost.createAndRevoke(1, "")

	d := elsewhere(t)
	own := d.createAndRevoke(1, "")
	d.restored(lost.backup(), 1000)

	d.reopen()
	for _, text := range []string{own, second, newest} {
		d.refused(pb.Code_TOKEN_REVOKED, supply(text, 0))
	}
	d.ok(supply(oldest, 0))
	_, err := refmodel.Load(d.m.db)
	check.NoError(t, err)
}
