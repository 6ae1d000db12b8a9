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
