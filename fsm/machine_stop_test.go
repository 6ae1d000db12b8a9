package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// expectStop applies entries, the last of which must stop the machine. Nothing of this or a
// later call may be applied.
func (d *driver) expectStop(want error, entries ...LogEntry) {
	d.t.Helper()
	before, at := d.digest(), d.m.db.Applied()
	results, err := d.m.Apply(entries)
	if results != nil || want != nil && !errors.Is(err, want) || err == nil {
		d.t.Fatalf("got %v, %v, want %v", results, err, want)
	}
	_, again := d.m.Apply([]LogEntry{d.entry(generate(digits, 1))})
	check.Equal(d.t, again, err)
	if d.digest() != before || d.m.db.Applied() != at || d.m.Applied() != at.Index {
		d.t.Fatalf("the stopped machine moved from %v to %v", at, d.m.db.Applied())
	}
}

func TestMachineStops(t *testing.T) {
	for name, c := range map[string]struct {
		bad  func(*driver) LogEntry
		want error
	}{
		"unknown version": {func(d *driver) LogEntry {
			d.index++
			return encodeEntry(d.index, 1, &pb.Entry{Version: Version + 1})
		}, ErrUnknownCommand},
		"no version": {func(d *driver) LogEntry { return LogEntry{Index: d.index + 1, Term: 1} }, ErrUnknownCommand},
		"unknown command": {func(d *driver) LogEntry {
			newer := &pb.Command{}
			op := protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), []byte("new"))
			check.NoError(d.t, proto.Unmarshal(op, newer))
			return d.entry(generate(digits, 5), newer, generate(digits, 5))
		}, ErrUnknownCommand},
		"no protobuf": {func(d *driver) LogEntry {
			return LogEntry{Index: d.index + 1, Term: 1, Data: []byte("junk")}
		}, nil},
		"diverged": {func(d *driver) LogEntry {
			index, chain := d.m.Position()
			d.index++
			return encodeEntry(d.index, 1, &pb.Entry{Version: Version, CheckIndex: index, CheckChain: chain + 1})
		}, ErrDiverged},
		"contradicting tables": {func(d *driver) LogEntry {
			d.damage(store.UnusedKeys, schema.PositionKey(1, 3))
			return d.entry(lease(digits, 4))
		}, ErrDamaged},
		"missing unused keys": {func(d *driver) LogEntry {
			d.ok(createKeyspace(gifts))
			d.ok(generate(gifts.Name, 10))
			b := d.m.db.NewBatch()
			defer b.Close()
			b.Delete(store.UnusedKeys, schema.PositionKey(d.keyspace(gifts.Name).Id, 0))
			d.commit(b)
			return d.entry(takeCodes(gifts.Name, 1, 1))
		}, ErrDamaged},
		"undecodable row": {func(d *driver) LogEntry {
			d.damage(store.Links, []byte("a"))
			return d.entry(deleteLink("a"))
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			d.ok(generate(digits, 10))
			d.ok(lease(digits, 6))
			bad := c.bad(d)
			bad.Index = d.m.Applied() + 2
			good := d.entry(generate(digits, 100), request(generate(digits, 1), 5, 1, 1), cmd(&pb.PutNode{Node: &pb.Node{Id: "x"}}))
			good.Index = d.m.Applied() + 1
			d.expectStop(c.want, good, bad)
		})
	}
}

// Every command that meets a row which it cannot decode stops the machine, and the next one does not run.
func TestUndecodableRowsStopTheMachine(t *testing.T) {
	for _, c := range []struct {
		table   store.Table
		key     string
		command *pb.Command
	}{
		{store.Links, "a", visit("a")},
		{store.Links, "a", visitedOnce("a")},
		{store.Links, "a", cmd(&pb.CreateLink{FindIfExists: true, Link: &pb.Link{}})},
		{store.Links, "a", buildIndex(listIndex(ByNewest) | perDomain)},
		{store.Links, "a", setClock(1_000_000*minute, "")},
		{store.LinkVisits, "a", visitedOnce("a")},
		{store.LinkVisits, "a", cmd(&pb.DeleteVisits{Key: "a"})},
		{store.LinkVisits, "\x00default", cmd(&pb.AddVisits{Misses: 1})},
		{store.LinkVisits, "\x00default", cmd(&pb.DeleteVisits{Missed: true})},
		{store.Nodes, "n2", cmd(&pb.PutNode{Node: &pb.Node{Id: "n2"}})},
		{store.Nodes, "n2", recoverWith()},
		{store.Idempotency, "k", idempotent(alias("b"), "k")},
		{store.Idempotency, "k", recoverWith()},
	} {
		t.Run(fmt.Sprintf("%s, %T", c.table, c.command.Op), func(t *testing.T) {
			d := newDriver(t)
			d.ok(alias("a"))
			d.damage(c.table, []byte(c.key))
			d.expectStop(nil, d.entry(c.command, alias("next")))
			if d.m.tx.State.Links != 1 {
				t.Errorf("a link was created after the damage was found: d.m.tx.State.Links = %d, want 1",
					d.m.tx.State.Links)
			}
		})
	}
}

// damage writes a wrong row behind the machine's back: a run of one position into unused_keys, and an
// invalid row into other tables.
func (d *driver) damage(table store.Table, key []byte) {
	d.t.Helper()
	b := d.m.db.NewBatch()
	defer b.Close()
	if table == store.UnusedKeys {
		b.Put(table, schema.PositionKey(1, 3), binary.BigEndian.AppendUint64(nil, 4))
	} else {
		b.Put(table, key, []byte{0xff})
	}
	d.commit(b)
}

// commit commits a batch as the next entry, without the machine.
func (d *driver) commit(b *store.Batch) {
	d.t.Helper()
	d.index++
	b.EndEntry(d.index, d.term)
	check.NoError(d.t, b.Commit())
	d.m.applied.Store(d.index)
}

// Each replica compares its chain at every index that it still remembers, and at no other.
func TestChainIsComparedWhereItIsKnown(t *testing.T) {
	d := newDriver(t)
	early, earlyChain := d.m.Position()
	for range 10 {
		d.ok(generate(digits, 1))
	}
	checked := func(index, chain uint64) LogEntry {
		d.index++
		return encodeEntry(d.index, d.term, &pb.Entry{Version: Version, CheckIndex: index, CheckChain: chain})
	}
	apply := func(e LogEntry) {
		t.Helper()
		_, err := d.m.Apply([]LogEntry{e})
		check.NoError(t, err)
	}
	compared := d.m.Compared()
	apply(checked(early, earlyChain))
	check.Equal(t, d.m.Compared(), compared+1)
	apply(checked(0, 1))         // the proposer had not applied anything
	apply(checked(d.index+9, 1)) // ahead of this replica
	check.Equal(t, d.m.Compared(), compared+1)
	stopped := emptyDriver(t)
	defer stopped.close()
	check.NoError(t, stopped.m.Restore(bytes.NewReader(d.stream())))
	stopped.index = d.index
	apply2 := checked(early, earlyChain+1) // older than the restored snapshot, so the chain is unknown
	_, err := stopped.m.Apply([]LogEntry{apply2})
	check.NoError(t, err)
	d.expectStop(ErrDiverged, apply2)

	index, chain := stopped.m.Position()
	d.index++
	stopped.index = d.index
	stopped.expectStop(ErrDiverged, encodeEntry(d.index, 1, &pb.Entry{
		Version:    Version,
		CheckIndex: index,
		CheckChain: chain + 1,
	}))
}

// Restoring a snapshot repairs a stopped machine. Nothing of its old state remains.
func TestRestoreAfterStop(t *testing.T) {
	healthy := newDriver(t)
	healthy.ok(request(generate(digits, 10), 5, 1, 1))
	early, earlyChain := healthy.m.Position()
	healthy.ok(generate(digits, 10))
	stream := healthy.stream()
	d := newDriver(t)
	d.ok(request(generate(digits, 10), 6, 1, 1))
	d.expectStop(ErrUnknownCommand, d.entry(request(generate(digits, 7), 7, 1, 1), request(alias("a"), 6, 2, 1), &pb.Command{}))

	check.NoError(t, d.m.Restore(bytes.NewReader(stream)))
	d.index = healthy.index
	for _, x := range []*driver{healthy, d} {
		x.ok(alias("b"))
		x.ok(request(alias("c"), 6, 1, 1)) // the session that only the old state contained
		x.index++
		_, err := x.m.Apply([]LogEntry{encodeEntry(x.index, 1, &pb.Entry{
			Version:    Version,
			CheckIndex: early,
			CheckChain: earlyChain,
		})})
		check.NoError(t, err)
	}
	if d.digest() != healthy.digest() || d.m.db.Applied() != healthy.m.db.Applied() {
		t.Fatal("the repaired machine differs")
	}
	check.Equal(t, d.count(store.Sessions), 2)
}

// Readers see the cluster only after its first entry has been committed.
func TestFormedClusterIsNotPublishedEarly(t *testing.T) {
	d := emptyDriver(t)
	defer d.close()
	d.expectStop(ErrUnknownCommand, d.entry(cmd(testInit())), d.entry(&pb.Command{}))
	check.Equal(t, d.m.ClusterID(), "")
	if _, _, err := d.m.Space(digits); !errors.Is(err, ErrKeyspaceNotFound) {
		t.Fatalf("got %v, want ErrKeyspaceNotFound", err)
	}
}

func TestRestoreAfterDamage(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 10))
	stream, at := d.stream(), d.index
	d.ok(lease(digits, 6))
	d.damage(store.UnusedKeys, schema.PositionKey(1, 3))
	d.expectStop(ErrDamaged, d.entry(lease(digits, 4)))
	check.NoError(t, d.m.Restore(bytes.NewReader(stream)))
	d.index = at
	check.Equal(t, d.ok(lease(digits, 10)).Count, uint64(10))
	d.checkCounters(digits)
}

func TestFailedRestoreKeepsTheOldState(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 10))
	stream := d.stream()
	d.ok(generate(digits, 10))
	before := d.digest()
	for _, n := range []int{0, 10, len(stream) / 2, len(stream) - 1} {
		if err := d.m.Restore(bytes.NewReader(stream[:n])); !errors.Is(err, store.ErrStream) {
			t.Fatalf("%d bytes: got %v, want ErrStream", n, err)
		}
	}
	if d.digest() != before {
		t.Fatal("a failed restore changed the state")
	}
	check.Equal(t, d.ok(generate(digits, 10)).Count, uint64(10))
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(30))
}

// If the store accepts a state that the machine cannot read, the machine stops.
func TestRestoreOfUnreadableState(t *testing.T) {
	source := newDriver(t)
	source.damage(store.Meta, schema.StateKey)
	stream := source.stream()
	d := newDriver(t)
	if err := d.m.Restore(bytes.NewReader(stream)); err == nil {
		t.Fatal("restored")
	}
	if _, err := d.m.Apply([]LogEntry{d.entry()}); err == nil {
		t.Fatal("applied")
	}
}
