package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// golden lists files with log entries in the encoding of the first program of their version. Each entry
// follows its length, a big-endian u32 whose first byte is the number of elections before the entry. The last
// length is zero, followed by the hash chain of the resulting state.
var golden = map[string]struct {
	write func(g *goldenLog)
	check func(t *testing.T, d *driver)
}{
	"testdata/v1.entries": {writeFirst, func(t *testing.T, d *driver) {
		check.Equal(t, d.urlOf("golang"), "https://go.dev/")
		check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(1000))
	}},
	// Random commands, most of which are refused, and restores. The last program of version 1 wrote this file
	// from its random logs (world_test.go). It includes the texts of refusals.
	"testdata/v1.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Applied(), uint64(220))
	}},
	"testdata/v1.growth.entries": {writeGrowth, func(t *testing.T, d *driver) {
		check.Equal(t, d.keyspace(digits).Length, uint32(8))
		check.Equal(t, len(check.Must(d.m.Lengths(digits))), 3)
	}},
	"testdata/v1.forward.entries": {writeForward, func(t *testing.T, d *driver) {
		check.False(t, d.link("passes").ForwardQuery, "the link forwards the query")
		check.True(t, d.link("forwards").ForwardQuery, "the link forwards the query")
	}},
	"testdata/v1.folding.entries": {writeFolding, func(t *testing.T, d *driver) {
		check.True(t, d.keyspace("codes").CaseInsensitive, "the key space ignores case")
		check.Equal(t, d.link(d.key("codes", 60)).MaxVisits, uint64(2))
	}},
	// A log of the last program that supported version 2, which the cluster uses from the fourth entry on.
	// Between random commands, it contains cases in which later versions behave differently: large numbers of
	// returned keys and records that expire, full key spaces, the restore of a backup that is ahead of the
	// log, and a leader whose clock is ahead.
	"testdata/v2.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(2))
		check.Equal(t, d.m.Applied(), uint64(367))
	}},
	// The backup of another cluster is restored, and then key spaces grow. Recoveries follow, the last one
	// with a floor beyond all lengths.
	"testdata/v2.adopted.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(2))
		check.Equal(t, d.keyspace(digits).Length, uint32(18))
	}},
	// A log of the last program that supported version 3, which the cluster uses from the second entry on. Between
	// random commands, removed nodes join with another data directory, while tokens are required and while they are
	// not, and taken keys get links. A recovery follows.
	"testdata/v3.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(3))
		check.Equal(t, d.m.Applied(), uint64(370))
	}},
	// Random commands of the last program that supported version 4. At the end, a link is edited and visited.
	"testdata/v4.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(4))
		check.Equal(t, d.link("edited").Title, "t")
	}},
	// The same for version 5. At the end, the link is deleted, and a restore job brings it back.
	"testdata/v5.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(5))
		check.Equal(t, d.link("edited").Version, uint64(1))
	}},
	// The same for version 6, with restores, two recoveries and webhooks. At the end, a key space is created, and a
	// restore job brings a deleted link back.
	"testdata/v6.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(6))
		check.Equal(t, d.urlOf("edited"), "https://example.com/edited")
		check.Equal(t, d.keyspace(wide).HighWaterMark, uint64(20_202_000))
	}},
	// The same for version 7, with restores and a recovery.
	"testdata/v7.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(7))
		check.Equal(t, d.m.Applied(), uint64(232))
	}},
	// Leaders of version 7 jump, between restores and raised floors (jump_model_test.go). At the end, 120 of them
	// return their buffers, which later jumps leave out.
	"testdata/v7.jumps.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(7))
		check.Equal(t, d.keyspace(digits).LeasedTo, uint64(614_334))
	}},
	// Random commands of version 8, most of them about few links, with restores and a recovery.
	"testdata/v8.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(8))
		check.Equal(t, d.m.Applied(), uint64(531))
	}},
	// Leaders of version 8 jump and return their buffers, between aliases, restores and raised floors.
	"testdata/v8.jumps.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(8))
		check.Equal(t, d.keyspace(digits).LeasedTo, uint64(2_701_960))
	}},
	// Random commands of version 9, with visits that pass through the journal.
	"testdata/v9.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(9))
		check.Equal(t, d.m.Applied(), uint64(530))
	}},
	// Random commands of version 10, with links that have a history.
	"testdata/v10.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(10))
		check.Equal(t, d.m.Applied(), uint64(543))
	}},
	// Random commands of version 11.
	"testdata/v11.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(11))
		check.Equal(t, d.m.Applied(), uint64(529))
	}},
	"testdata/v11.visits.entries": {writeVisits, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(11))
	}},
	// Random commands of version 12.
	"testdata/v12.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(12))
	}},
	// Random commands of version 13.
	"testdata/v13.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(13))
	}},
	// Random commands of version 14.
	"testdata/v14.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(14))
	}},
	// Random commands of version 15.
	"testdata/v15.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(15))
	}},
	// Random commands of version 16.
	"testdata/v16.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(16))
	}},
	// Random commands of version 17.
	"testdata/v17.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(17))
	}},
	// Random commands of version 18.
	"testdata/v18.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(18))
	}},
	"testdata/v18.front.entries": {writeFront, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(18))
		check.Equal(t, d.state(digits, d.key(digits, 500_000)), "ALIAS")
	}},
	// Random commands of version 19.
	"testdata/v19.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(19))
	}},
	// Random commands of version 20.
	"testdata/v20.drawn.entries": {nil, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(20))
	}},
	// Random commands of version 21.
	"testdata/v21.drawn.entries": {writeDrawn, func(t *testing.T, d *driver) {
		check.Equal(t, d.m.Version(), uint32(21))
	}},
}

// Logs of earlier versions must remain readable and result in the same state. Otherwise, nodes of two
// releases would report each other as diverged during an upgrade. KGS_UPDATE=1 writes missing files. Existing
// files never change: new entries go into a new file.
func TestEntriesOfEarlierVersions(t *testing.T) {
	t.Parallel()
	for name, g := range golden {
		t.Run(name, func(t *testing.T) {
			recordIfMissing(t, name, g.write)

			d := emptyDriver(t)
			t.Cleanup(d.close)
			d.replayGolden(t, name)
			g.check(t, d)
		})
	}
}

// A file that no test replays would only seem to freeze its command set.
func TestEveryFrozenLogIsReplayed(t *testing.T) {
	for _, path := range check.Must(filepath.Glob("testdata/*.entries")) {
		name := filepath.ToSlash(path)
		_, isGolden := golden[name]
		isRuleLog := slices.ContainsFunc(ruleLogs, func(l ruleLog) bool { return l.path() == name })
		if !isGolden && !isRuleLog {
			t.Errorf("%s is neither in golden nor in ruleLogs", name)
		}
	}
}

// recordIfMissing writes the file of a log if it does not exist and KGS_UPDATE is set.
func recordIfMissing(t *testing.T, name string, write func(g *goldenLog)) {
	if _, err := os.Stat(name); err == nil || os.Getenv("KGS_UPDATE") == "" {
		return
	}

	g := &goldenLog{driver: emptyDriver(t), t: t}
	t.Cleanup(g.close)
	write(g)

	_, chain := g.m.Position()
	g.file = binary.BigEndian.AppendUint32(g.file, 0)
	check.NoError(t, os.WriteFile(name, binary.BigEndian.AppendUint64(g.file, chain), 0o644))
}

// replayGolden applies the entries of a file, and returns them with their results.
func (d *driver) replayGolden(t *testing.T, name string) history {
	return d.replayGoldenWith(t, name, func(int) {})
}

// replayGoldenWith is replayGolden, but calls afterEntry with the number of entries that it has applied so far.
func (d *driver) replayGoldenWith(t *testing.T, name string, afterEntry func(applied int)) (h history) {
	file, err := os.ReadFile(name)
	check.NoError(t, err)
	r := bytes.NewReader(file)
	for {
		var size uint32
		check.NoError(t, binary.Read(r, binary.BigEndian, &size))
		if size == 0 {
			break
		}
		elections := uint64(size >> 24)
		data := make([]byte, size&(1<<24-1))
		check.NoError(t, binary.Read(r, binary.BigEndian, data))
		d.term += elections
		d.index += elections + 1 // each new leader starts with an entry of raft's own
		entry := LogEntry{Index: d.index, Term: d.term, Data: data}
		results, err := d.m.Apply([]LogEntry{entry})
		check.NoError(t, err)
		h.entries = append(h.entries, entry)
		h.results = append(h.results, results[0])
		afterEntry(len(h.entries))
	}
	var want uint64
	check.NoError(t, binary.Read(r, binary.BigEndian, &want))
	if _, chain := d.m.Position(); chain != want {
		t.Errorf("chain %x, was %x", chain, want)
	}
	return h
}

// Backups written by version 3 remain readable.
func TestBackupOfVersion3(t *testing.T) {
	file, err := os.ReadFile("testdata/v3.backup")
	check.NoError(t, err)
	_, err = VerifyBackup(bytes.NewReader(file))
	check.NoError(t, err)
	for _, version := range []uint32{3, Version} {
		d := formed(t, version, &pb.InitCluster{ClusterId: "present", ReceiptSecret: testSecret})
		d.restored(file, 500_000)
		check.Equal(t, d.urlOf("golang"), "https://example.com/golang")
		check.Equal(t, d.link("tagged").Tags[1], "b")
		check.Equal(t, d.urlOf("gone"), "none")
		check.True(t, d.keyspace("codes").CaseInsensitive, "the key space ignores case")
	}
}

// Backups written by version 2 remain readable.
func TestBackupOfVersion2(t *testing.T) {
	file, err := os.ReadFile("testdata/v2.backup")
	check.NoError(t, err)
	_, err = VerifyBackup(bytes.NewReader(file))
	check.NoError(t, err)
	for _, version := range []uint32{2, Version} {
		d := formed(t, version, &pb.InitCluster{ClusterId: "present", ReceiptSecret: testSecret})
		d.restored(file, 3_000_000)
		check.Equal(t, d.urlOf("golang"), "https://example.com/golang")
		check.Equal(t, d.urlOf("c-iffewy"), "https://example.com/c-iffewy")
		check.Equal(t, d.link("docs").Title, "Документация")
		check.Equal(t, d.link("docs").Visits, uint64(1))
		check.Equal(t, d.keyspace(digits).Length, uint32(7))
	}
}

// goldenLog is a log that is being written. Only its own methods add entries to the file; those of driver do not.
type goldenLog struct {
	*driver
	t    *testing.T
	file []byte
}

// append adds an entry, and returns its results.
func (g *goldenLog) append(commands ...*pb.Command) []*pb.Result {
	e := g.entry(commands...)
	g.file = append(binary.BigEndian.AppendUint32(g.file, uint32(len(e.Data))), e.Data...)
	results, err := g.m.Apply([]LogEntry{e})
	check.NoError(g.t, err)
	return results[0]
}

// apply adds an entry whose commands must succeed.
func (g *goldenLog) apply(commands ...*pb.Command) []*pb.Result {
	g.t.Helper()
	results := g.append(commands...)
	for _, r := range results {
		if r.Code != pb.Code_OK {
			g.t.Fatalf("got %v, want Code = %v", r, pb.Code_OK)
		}
	}
	return results
}

// expect adds an entry with one command, which must end with the wanted code. The command gets a request id, so
// that the state stores its result, and the hash chain covers the result too.
func (g *goldenLog) expect(want pb.Code, c *pb.Command) *pb.Result {
	g.t.Helper()
	r := g.append(request(c, 1, g.index, g.index))[0]
	if r.Code != want {
		g.t.Fatalf("got %v, want Code = %v", r, want)
	}
	return r
}

// restore adds the entries of a restore without a job, which must end with the wanted code. op has its floors.
func (g *goldenLog) restore(want pb.Code, file []byte, op *pb.RestoreBackup) {
	g.t.Helper()
	op.Restore = fmt.Sprint("r", g.index)
	op.Parts = 1
	op.Term = g.term

	g.apply(cmd(&pb.StageBackup{Restore: op.Restore, Data: file}))
	g.expect(want, cmd(op))
}

// writeDrawn writes a random log of the newest version.
func writeDrawn(g *goldenLog) {
	random, term := rand.New(rand.NewPCG(8, 8)), uint64(1)
	var w *world
	w = newWorld(func(n int, label string) int {
		w.index, term = w.index+w.term-term, w.term // the file has gaps only at elections
		if label == "index" {
			return 0
		}
		return random.IntN(n)
	})
	w.linking = true
	w.backups = &backups{}
	w.recovery = 250
	before := uint64(1)
	for _, e := range playOn(newPromises(g.driver), w, times(450)).entries {
		g.file = append(binary.BigEndian.AppendUint32(g.file, uint32(e.Term-before)<<24|uint32(len(e.Data))), e.Data...)
		before = e.Term
	}
}

// writeFront writes entries of version 18 in which aliases follow direct leases. Each alias makes the
// entry write the leases' row of unused_keys, whether its own key is unused or not generated yet.
func writeFront(g *goldenLog) {
	direct := func() *pb.Command { return cmd(&pb.Lease{Keyspace: digits, Count: 2, Direct: true}) }

	g.apply(cmd(testInit()))
	g.apply(raise(18))
	g.apply(generate(digits, 1000))
	g.apply(direct(), alias(g.key(digits, 500_000)), direct())
	g.apply(direct(), alias(g.key(digits, 500)), direct())
	g.apply(direct(), alias(g.key(digits, 10)), direct())
}

// writeVisits writes a log of version 11 with more days and referrers than fit in a row.
func writeVisits(g *goldenLog) {
	g.apply(cmd(testInit()))
	g.apply(alias("a"), alias("b"), alias("c"), alias("d"), alias("e"), alias("f"), retagged("a", "x"), retagged("b", "x"))
	g.apply(raise(11))
	g.apply(directly(1, pastDays(g.now, 40, "a", "b")...), buildSums())
	for round := range 2 {
		var groups []*pb.VisitGroup
		for i := range 200 {
			groups = append(groups, referred(g.now, uint64(1+i*i%97), fmt.Sprint(i+7*round), "a", string(rune('b'+i%5))))
		}
		g.apply(record(uint64(2+round), groups...), fold(100))
	}
	g.apply(retagged("a", "y"), deleteLink("b"))
}

// writeFirst writes every kind of command that changed rows in the first release.
func writeFirst(g *goldenLog) {
	g.apply(cmd(testInit()))
	g.apply(createKeyspace(vouchers), generate(digits, 1000), cmd(&pb.PutNode{Node: &pb.Node{
		Id:      "n1",
		DiskId:  "disk1",
		Cluster: "n1:1",
	}}))
	leased := g.apply(lease(digits, 10))[0]
	g.apply(generate(vouchers.Name, 50), lease(vouchers.Name, 5),
		idempotent(cmd(&pb.CreateLink{Alias: "golang", Link: &pb.Link{
			Url:   "https://go.dev/",
			Tags:  []string{"t"},
			Title: "Go",
		}}), "k"),
		createToken("AAAAAAAA", pb.Role_WRITE, minute))
	g.apply(request(alias("passing"), 1, 1, 0), returnKeys(g.receiptOf(digits, leased), g.keysOf(digits, leased)[:2]...))
	g.apply(deleteLink("passing"), revokeToken("AAAAAAAA"), cmd(&pb.RemoveNode{Id: "n1"}))
}

// writeGrowth writes a log in which key spaces grow on their own and in a recovery.
func writeGrowth(g *goldenLog) {
	g.apply(cmd(testInit()))
	g.apply(alias("1234567"), alias("12345678"), generate(digits, 1_000_000), lease(digits, 999_990), mayGrow(hex, true))
	g.apply(request(grow(digits, 6), 1, 1, 0), grow(digits, 6), generate(digits, 1000))
	leased := g.apply(lease(digits, 8), lease(digits, 20), cmd(&pb.Lease{Keyspace: digits, Count: 2, Direct: true}))[1]
	g.apply(cmd(&pb.Release{
		Keyspace:  digits,
		Grants:    leased.Grants,
		HandedOut: 3,
	}), cmd(&pb.Lease{
		Keyspace:   digits,
		Count:      1,
		LastLength: true,
	}))
	g.apply(cmd(&pb.RecoverCluster{
		Node:   &pb.Node{Id: "n1"},
		Grow:   true,
		Floors: []*pb.Floor{{Keyspace: digits, Position: 11_000_005}, {Keyspace: hex, Position: 20}},
	}))
	g.apply(generate(digits, 10), lease(digits, 5))
}

// writeForward writes links that forward queries.
func writeForward(g *goldenLog) {
	forwards := cmd(&pb.CreateLink{Alias: "forwards", Link: &pb.Link{Url: "https://go.dev/", ForwardQuery: true}})
	passes := cmd(&pb.CreateLink{Alias: "passes", Link: &pb.Link{Url: "https://go.dev/"}, FindIfExists: true})
	g.apply(cmd(testInit()))
	g.apply(request(idempotent(forwards, "k"), 1, 1, 0), passes)
	g.apply(cmd(&pb.UpdateLink{Key: "passes", ForwardQuery: proto.Bool(true)}), cmd(&pb.UpdateLink{Key: "passes", ForwardQuery: proto.Bool(false)}))
}

// writeFolding writes a log with a case-insensitive key space.
func writeFolding(g *goldenLog) {
	loud := func(pos uint64) string { return strings.ToUpper(string(permutationOf(anyCase).AppendKey(nil, pos))) }
	g.apply(cmd(testInit()))
	g.apply(alias(loud(50)))
	g.apply(createKeyspace(anyCase), generate("codes", 100))
	g.apply(alias(loud(60)))
	g.apply(cmd(&pb.UpdateLink{Key: loud(60), MaxVisits: proto.Uint64(2)}), cmd(&pb.VisitLink{Key: loud(60)}), deleteLink(loud(50)))
	g.apply(addVisits(loud(60), &pb.Visits{Visits: 3}))
}
