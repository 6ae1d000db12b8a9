package fsm

import (
	"fmt"
	"maps"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// tableRows is the content of one table.
type tableRows map[string]string

func (d *driver) allRows() map[store.Table]tableRows {
	d.t.Helper()
	all := map[store.Table]tableRows{}
	for _, t := range schema.Tables() {
		all[t] = tableRows{}
		check.NoError(d.t, d.m.db.Scan(t, nil, nil, func(key, value []byte) bool {
			all[t][string(key)] = string(value)
			return true
		}))
	}
	return all
}

// touchEveryTable writes rows to all tables but staging. Each round writes other ones.
func (d *driver) touchEveryTable(round uint64) {
	d.t.Helper()
	name := fmt.Sprint("round-", round)
	revoked := NewToken()
	d.ok(generate(digits, 1000))
	leased := d.ok(cmd(&pb.Lease{Keyspace: digits, Count: 10, Jump: round << 50}))
	for _, c := range []*pb.Command{
		returnKeys(d.receiptOf(digits, leased), d.keysOf(digits, leased)[0]),
		cmd(&pb.PutNode{Node: &pb.Node{Id: name, DiskId: name}}),
		cmd(&pb.PutDomain{Name: name + ".example", Create: true}),
		supply(NewToken(), 0),
		supply(revoked, 0),
		revokeToken(idOf(revoked)),
		addWebhook(name, allEvents),
		putCertificateClient(name, "ca"),
		buildSums(),
		createKeyspace(gifts),
		d.exclusionOf(digits, d.key(digits, 900_000+round)),
		cmd(&pb.BurnKeys{Lengths: []*pb.ForeignKeys{foreignKeys(vouchers, 10*round, 10*round+5)}, Term: d.term}),
		takeCodes(gifts.Name, 1, 1),
		cmd(&pb.CreateLink{
			Alias: name,
			Ttl:   60 * minute,
			Link:  &pb.Link{Url: name, Tags: []string{name}, Owner: name},
		}),
		visitsOfLinks(visitsAt(d.now, 1, ""), name),
		directly(2*round, pastDays(d.now, 30, name)...),
		record(2*round+1, groupAt(d.now, 1, name)),
		cmd(&pb.BuildIndex{Index: uint32(ByNewest) + uint32(round)}),
		idempotent(request(generate(digits, 1), round, 1, 1), name),
	} {
		d.ok(c)
	}
	d.findURL(name)
}

// Every table has rows in the backup's state and other rows before the restore. Afterwards it has those that its
// fate says. TestReplicasAreEqual compares the details of the merged and derived tables with the model.
func TestRestoreGivesEveryTableItsFate(t *testing.T) {
	for _, job := range []bool{false, true} {
		d := newDriver(t)
		d.touchEveryTable(1)
		file, backed := d.backup(), d.allRows()
		var complete *pb.Command
		if job {
			complete = d.stageJob(file, 0)
			d.prepare()
		} else {
			complete = cmd(d.stage(file))
		}
		d.touchEveryTable(2)
		before := d.allRows()
		d.ok(complete)
		for table, after := range d.allRows() {
			if maps.Equal(backed[table], before[table]) && table != store.HeldKeys { // only restores write it
				t.Fatalf("the test does not change %s", table)
			}
			var ok bool
			switch schema.FateOf(table) {
			case schema.Replaced:
				ok = maps.Equal(after, backed[table])
			case schema.Merged:
				ok = hasKeys(after, backed[table]) && !maps.Equal(after, backed[table])
			case schema.Kept:
				ok = maps.Equal(after, before[table])
				if table == store.EndedTokens { // the restore adds the backup's revocations
					ok = hasKeys(after, before[table])
				}
			case schema.KeptLarge: // the restore adds its notices
				ok = hasKeys(after, before[table])
			case schema.Derived: // a restore without jumps spares no keys
				ok = len(after) > 0 || table == store.UnusedKeys || table == store.SkippedKeys
			case schema.Dropped:
				ok = len(after) == 0
			}
			if !ok {
				t.Errorf("job %v: %s has %d rows; the backup's state had %d, the replaced one %d", job, table, len(after), len(backed[table]), len(before[table]))
			}
		}
	}
}

func hasKeys(rows, of tableRows) bool {
	for key := range of {
		if _, ok := rows[key]; !ok {
			return false
		}
	}
	return true
}
