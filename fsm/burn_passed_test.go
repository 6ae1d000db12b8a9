package fsm

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func everyKey(uint64) bool { return true }

// The excluded keys lie side by side, as they do if the same key space has issued them. A lost lease
// passes over all of them, so a margin of 100,000 keys must end at 140,000, and not at their share.
func TestP1_BurnsCoverAdjacentExclusions(t *testing.T) {
	t.Parallel()
	excluding := func(d *driver) *driver {
		d.exclude(digits, 0, 40_000, everyKey)
		return d
	}
	restoreJob := func(d *driver, file []byte, meanwhile func()) {
		finish := d.stageJob(file, 1)
		d.prepare()
		meanwhile()
		d.ok(finish)
	}

	for name, burn := range map[string]func(t *testing.T) *driver{
		"a recovery": func(t *testing.T) *driver {
			d := excluding(newDriver(t))
			d.ok(recoverWith())
			return d
		},
		"a restore": func(t *testing.T) *driver {
			d := elsewhere(t)
			op := d.stage(excluding(newDriver(t)).backup())
			op.Floor = 1
			op.Grow = true
			d.ok(cmd(op))
			return d
		},
		"a prepared restore": func(t *testing.T) *driver {
			d := elsewhere(t)
			restoreJob(d, excluding(newDriver(t)).backup(), func() {})
			return d
		},
		"an exclusion during the restore": func(t *testing.T) *driver {
			d := elsewhere(t)
			d.issue(hex, 1) // so the backup is merged
			restoreJob(d, newDriver(t).backup(), func() { excluding(d) })
			return d
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := burn(t)
			check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(140_000))
			d.checkCounters(digits)
		})
	}
}

func TestABurnInALaterTierCoversItsExclusions(t *testing.T) {
	d := newDriver(t)
	longer := permutationOf(grownLength(testInit().Keyspaces[0]))
	var keys []string
	for pos := range uint64(500) {
		keys = append(keys, string(longer.AppendKey(nil, pos)))
	}
	d.ok(d.exclusionOf(digits, keys...))

	d.ok(cmd(&pb.UpdateKeyspace{Keyspace: digits, Floor: 1_000_100}))
	d.ok(grow(digits, 6))
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(600))
}

// A lost history issues as many keys as the margin covers, and passes over the blocked ones.
func TestP1_MarginsCoverBlockedWords(t *testing.T) {
	t.Parallel()
	orders := &pb.Keyspace{Name: "orders", Alphabet: "0123456789", Length: 6, Standalone: true, Blocklist: []string{"131", "666", "911"}}
	orders.PermutationKey = testSecret

	lost := newDriver(t)
	lost.ok(createKeyspace(orders))
	lost.issue(orders.Name, 100_000)
	reached := lost.keyspace(orders.Name).LeasedTo
	check.True(t, reached > 100_000, "the lease has passed over blocked keys")

	for name, commands := range map[string][]*pb.Command{
		"the key space survives": {createKeyspace(orders), recoverWith()},
		"it is created again":    {recoverWith(), createKeyspace(orders)},
	} {
		d := newDriver(t)
		for _, c := range commands {
			d.ok(c)
		}
		if got := d.keyspace(orders.Name).HighWaterMark; got < reached {
			t.Errorf("%s: keys are burned up to %d, want at least %d", name, got, reached)
		}
	}
}
