package fsm

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The backup is from another cluster, and its key spaces have different sizes. A floor that is too high for a key space is refused and not lowered. No key below a key
// space's own floor is issued.
func TestFloorsOfKeyspaces(t *testing.T) {
	other := inhabited(t)
	other.ok(mayGrow(digits, false))
	file := other.backup()
	header := check.Must(InspectBackup(bytes.NewReader(file)))
	floors := func(of ...any) (f []*pb.Floor) {
		for i := 0; i < len(of); i += 2 {
			f = append(f, &pb.Floor{Keyspace: of[i].(string), Position: uint64(of[i+1].(int))})
		}
		return f
	}
	for name, c := range map[string]struct {
		floor uint64
		named []*pb.Floor
		want  string    // part of the refusal; "" if the backup is restored
		marks [3]uint64 // they include 1, 1 and 3 aliases
	}{
		"a floor for all":           {20_000_000 - 4_000_000, nil, `"default"`, [3]uint64{}},
		"one is not there":          {30_000, floors("widr", 5), `"widr", which there is not`, [3]uint64{}},
		"one is a mistake":          {30_000, floors(digits, 1<<62), `above all 1111111111111000000 positions`, [3]uint64{}},
		"one is beyond":             {30_000, floors(digits, 1_000_001), "", [3]uint64{1_000_000, 167_773, 10_001_003}},
		"each its own":              {0, floors(digits, 30_000, hex, 500_000, wide, 20_000_000), "", [3]uint64{30_001, 500_001, 20_000_003}},
		"one its own":               {20_000_000, floors(digits, 30_000, hex, 500_000), "", [3]uint64{30_001, 500_001, 20_000_003}},
		"one has nothing left":      {30_000, floors(digits, 1_000_000), "", [3]uint64{1_000_000, 167_773, 10_001_003}},
		"the same name, a 2nd time": {30_000, floors(digits, 40_000, digits, 50_000), "", [3]uint64{40_001, 167_773, 10_001_003}},
	} {
		t.Run(name, func(t *testing.T) {
			d := elsewhere(t)
			err := d.m.MayRestore(header, Floors{Others: c.floor, Named: c.named})
			r := d.restore(file, c.floor, c.named...)
			if c.want != "" {
				if err == nil || !strings.Contains(err.Error(), c.want) || r.Code != pb.Code_RESTORE_REFUSED {
					t.Fatalf("MayRestore: %v, the restore: %v; want Code = %v and an error with %q",
						err, r, pb.Code_RESTORE_REFUSED, c.want)
				}
				return
			}
			check.NoError(t, err)
			check.Equal(t, r.Code, pb.Code_OK)
			for i, row := range check.Must(d.m.Keyspaces()) {
				check.Equal(t, row.HighWaterMark, c.marks[i])
				d.checkCounters(row.Name)
				if row.HighWaterMark < d.perm(row.Name).Size() {
					d.ok(generate(row.Name, 10))
					check.Equal(t, d.ok(lease(row.Name, 5)).Grants[0].From, c.marks[i])
				}
			}
		})
	}
}

// A recovery limits floors to the size of the key space, because nobody would see a refusal.
func TestFloorsOfRecovery(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	op := &pb.RecoverCluster{
		Node:   &pb.Node{Id: "n1"},
		Floor:  3_000_000,
		Floors: []*pb.Floor{{Keyspace: digits, Position: 200_000}, {Keyspace: "nope", Position: 7}},
	}
	told := d.ok(cmd(op)).Restored
	for i, mark := range []uint64{200_000, 3_000_000, burn.AdoptedKeys} {
		check.Equal(t, told.Keyspaces[i].HighWaterMark, mark)
		check.Equal(t, check.Must(d.m.Keyspaces())[i].HighWaterMark, mark)
	}
	op = proto.CloneOf(op)
	op.Floors[0].Position = 1 << 50
	check.Equal(t, d.ok(cmd(op)).Restored.Keyspaces[0].Left, uint64(0))
}

// The refusal of a floor must not tell the operator to lower it: keys would be issued twice.
func TestRefusedFloorIsNotLowered(t *testing.T) {
	d := newDriver(t)
	rows := check.Must(d.m.Keyspaces())[:1]
	err := Floors{Others: size + 5}.Fit(rows)
	check.Error(t, err, "--floor default=1000005")
	check.NoError(t, Floors{Named: []*pb.Floor{{Keyspace: digits, Position: size + 5}}}.Fit(rows))
}

// The backup is from a lost part of the log, and may lack a key space that was created since.
func TestFloorOfKeyspaceThatTheBackupLacks(t *testing.T) {
	lost, d := newDriver(t), newDriver(t)
	lost.issue(digits, 10)
	file := lost.backup()
	d.ok(recoverWith())
	d.ok(createKeyspace(vouchers))
	floors := Floors{Others: 1000, Named: []*pb.Floor{{Keyspace: vouchers.Name, Position: 200_000}}}
	check.NoError(t, d.m.MayRestore(check.Must(InspectBackup(bytes.NewReader(file))), floors))
	check.Equal(t, d.restore(file, floors.Others, floors.Named...).Code, pb.Code_OK)
}

func exactFloor(space string, floor uint64) *pb.Command {
	return cmd(&pb.UpdateKeyspace{Keyspace: space, Floor: floor, ExactFloor: true})
}

func TestAnExactFloorMayUseUpAKeyspace(t *testing.T) {
	d := newDriver(t)
	d.ok(mayGrow(digits, false))
	d.issue(digits, 10)

	check.Equal(t, d.ok(exactFloor(digits, size+7)).Count, size-10+7)
	check.Equal(t, d.ok(exactFloor(digits, size+7)).Count, 0)
	d.checkCounters(digits)

	row := check.Must(d.m.Keyspace(digits))
	check.Equal(t, row.Used, size)
	check.Equal(t, row.NextBurned, 7)
}

func TestReturnedKeysAboveAFloorComeBack(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 10))
	leased := d.ok(lease(digits, 10))
	keys := d.keysOf(digits, leased)
	d.ok(returnKeys(d.receiptOf(digits, leased), keys[:8]...))
	d.ok(returnKeys(d.receiptOf(digits, leased), keys[8:]...))

	check.Equal(t, d.ok(exactFloor(digits, 4)).Count, 4)
	check.Equal(t, check.Must(d.m.Keyspace(digits)).Returned, 6)
	d.checkCounters(digits)

	d.now += Quarantine.Milliseconds()
	check.DeepEqual(t, d.keysOf(digits, d.ok(lease(digits, 6))), keys[4:])
}
