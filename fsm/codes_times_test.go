package fsm

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// expiringShop returns a machine with a take of three gifts that expire in a minute.
func expiringShop(t testing.TB) (d *driver, take uint64, codes []string) {
	d = newDriver(t)
	d.ok(createKeyspace(gifts))
	r := d.ok(cmd(&pb.TakeCodes{Keyspace: gifts.Name, Count: 3, Ttl: minute}))
	check.Equal(t, r.ExpiresAt, d.now+minute)
	return d, r.Take, d.keysOf(gifts.Name, r)
}

func expireIn(take uint64, ttl int64) *pb.Command {
	return cmd(&pb.UpdateTake{Keyspace: gifts.Name, Take: take, Ttl: ttl})
}

func (d *driver) expiryOf(code string) int64 {
	return check.Must(check.Must(d.m.Codes(gifts.Name)).Verify(code)).Take.ExpiresAt
}

func TestALaterExpiryRevivesOnlyExpiredCodes(t *testing.T) {
	d, take, codes := expiringShop(t)
	d.apply(redeem(codes[0], "a"), revoke(codes[1]))
	d.now += minute
	d.refused(pb.Code_CODE_EXPIRED, redeem(codes[2], "a"))
	d.refused(pb.Code_LINK_TIMES, cmd(&pb.UpdateTake{Keyspace: gifts.Name, Take: take, ExpiresAt: d.now}))
	d.refused(pb.Code_TAKE_NOT_FOUND, expireIn(take+1, minute))

	r := d.ok(expireIn(take, minute))
	check.Equal(t, r.Count, uint64(3))
	check.Equal(t, r.ExpiresAt, d.now+minute)
	d.wantStates(map[string]pb.Code{
		codes[0]: pb.Code_CODE_REDEEMED,
		codes[1]: pb.Code_CODE_REVOKED,
		codes[2]: pb.Code_OK,
	}, false)

	d.ok(expireIn(take, 0))
	check.Equal(t, d.expiryOf(codes[2]), int64(0))

	d.ok(cmd(&pb.RevokeTake{Keyspace: gifts.Name, Take: take}))
	d.refused(pb.Code_CODE_REVOKED, expireIn(take, minute))
}

func TestARestoreKeepsTheLaterExpiryOfTheCluster(t *testing.T) {
	for _, asJob := range []bool{false, true} {
		d, take, codes := expiringShop(t)
		d.ok(expireIn(take, 0))
		file := d.backup()

		var want int64
		d.now -= minute // the next leader's clock is behind
		d.restoreAround(file, asJob, func() { want = d.ok(expireIn(take, 60*minute)).ExpiresAt })
		check.Equal(t, d.expiryOf(codes[0]), want)
		d.wantStates(nil, false)
	}
}

func TestARestoreBringsBackALostChangeOfExpiry(t *testing.T) {
	lost, take, codes := expiringShop(t)
	lost.ok(expireIn(take, 0))
	d, revoked := lost.twin(t), lost.twin(t)
	want := lost.ok(expireIn(take, 60*minute)).ExpiresAt
	file := lost.backup()

	// The log passes the backup's index, so only the take shows that entries were lost.
	d.apply()
	d.restored(file, 0)
	check.Equal(t, d.expiryOf(codes[0]), want)
	d.wantStates(map[string]pb.Code{codes[0]: pb.Code_OK}, true)

	revoked.ok(cmd(&pb.RevokeTake{Keyspace: gifts.Name, Take: take}))
	revoked.restored(file, 0)
	revoked.wantStates(map[string]pb.Code{codes[0]: pb.Code_CODE_REVOKED}, true)
}

func startAt(take uint64, notBefore int64) *pb.Command {
	return cmd(&pb.UpdateTake{Keyspace: gifts.Name, Take: take, NotBefore: &notBefore, KeepExpiry: true})
}

func TestCodesAreValidFromTheirStart(t *testing.T) {
	d, _, _ := expiringShop(t)
	start := d.now + minute
	d.refused(pb.Code_LINK_TIMES, cmd(&pb.TakeCodes{Keyspace: gifts.Name, Count: 1, NotBefore: start, ExpiresAt: start}))

	r := d.ok(cmd(&pb.TakeCodes{Keyspace: gifts.Name, Count: 1, NotBefore: start}))
	check.Equal(t, r.NotBefore, start)
	code := d.keysOf(gifts.Name, r)[0]

	d.now = start - 1
	d.refused(pb.Code_CODE_NOT_YET, redeem(code, "a"))
	d.now = start
	d.ok(redeem(code, "a"))
}

func TestAStartInTheFuturePausesATake(t *testing.T) {
	d, take, codes := expiringShop(t)
	expiry := d.expiryOf(codes[0])
	d.ok(redeem(codes[0], "a"))

	d.refused(pb.Code_LINK_TIMES, startAt(take, expiry))
	check.Equal(t, d.ok(startAt(take, expiry-1)).ExpiresAt, expiry)
	d.refused(pb.Code_CODE_NOT_YET, redeem(codes[1], "b"))
	check.Equal(t, d.ok(redeem(codes[0], "a")).Replayed, true)
	check.Equal(t, d.ok(changeCode(pb.ChangeCode_UNDO, gifts.Name, codes[0], "a")).CodeChange.UsesLeft, uint64(1))

	// A new expiry keeps the start, and must lie after it.
	d.refused(pb.Code_LINK_TIMES, expireIn(take, minute/2))
	check.Equal(t, d.ok(expireIn(take, 0)).NotBefore, expiry-1)
	d.refused(pb.Code_CODE_NOT_YET, redeem(codes[1], "b"))

	d.ok(startAt(take, 0))
	d.ok(redeem(codes[1], "b"))
}

func TestARestoreKeepsAPause(t *testing.T) {
	for _, asJob := range []bool{false, true} {
		d, take, codes := expiringShop(t)
		d.ok(startAt(take, 0))
		file := d.backup()

		pause := startAt(take, d.now+minute/2)
		d.now -= minute // the next leader's clock is behind
		d.restoreAround(file, asJob, func() { d.ok(pause) })
		d.wantStates(map[string]pb.Code{codes[0]: pb.Code_CODE_NOT_YET}, false)
	}
}

func TestARestoreMergesTheStartAndTheExpirySeparately(t *testing.T) {
	for lostChange := range 2 {
		lost, take, codes := expiringShop(t)
		changes := []*pb.Command{startAt(take, lost.now+minute/2), expireIn(take, 0)}
		d := lost.twin(t)
		lost.ok(changes[lostChange])

		d.now += 1000
		d.ok(changes[1-lostChange])
		d.restored(lost.backup(), 0)
		check.Equal(t, d.expiryOf(codes[0]), int64(0))
		d.wantStates(map[string]pb.Code{codes[0]: pb.Code_CODE_NOT_YET}, true)
	}
}

func TestARestoreBringsBackALostTakeWithItsStart(t *testing.T) {
	lost, _, _ := expiringShop(t)
	d := lost.twin(t)
	r := lost.ok(cmd(&pb.TakeCodes{Keyspace: gifts.Name, Count: 1, NotBefore: lost.now + minute}))

	d.restored(lost.backup(), 100)
	d.wantStates(map[string]pb.Code{lost.keysOf(gifts.Name, r)[0]: pb.Code_CODE_NOT_YET}, true)
}
