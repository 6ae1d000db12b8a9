package repair

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file handles the log entries that follow a gap, which is a range of unreadable entries. Replaying them is
// risky. Many commands only ask for the next n keys, so without the lost entries, they may get different keys than
// in the original run. The repair therefore sets the flag BehindGap on the entries after a gap. For such an entry,
// the state machine trusts only the keys that the entry names explicitly. Package keytable explains that rule.
//
// The log has commands, but not their results. So a command that was originally refused, because of an entry that
// is now lost, could succeed in the replay. The repair drops such a command if a later command shows that it was
// refused (see dropOutbidLinks). Even so, the replay can differ from the original run:
//
//   - A lost entry gave "sale" to Ann, as a link's alias or as an issued key. So Bob's later request for a link
//     with the alias "sale" was refused. In the replay, Bob's request succeeds.
//   - A lost entry created a link, and the log also has a retry of that request. After the repair, the retry
//     creates the link under a different key, which another caller may hold.
//   - The batches of voucher codes that were issued after the gap are lost. The log records only the size of a
//     batch, and its codes depend on the entries before it.

// Gap is a range of log entries that cannot be read.
type Gap struct {
	First uint64
	Last  uint64

	// The times of the readable entries around the gap, in Unix milliseconds. One is 0 if the log
	// has no such entry beyond the state.
	After  int64
	Before int64
}

// tail is entries with commands from the end of the log, in their order there.
type tail []tailEntry

type tailEntry struct {
	*pb.Entry
	index uint64
}

// markBehindGap marks the entries from the first gap on. machine has the state from before p.Log.
func (p *Plan) markBehindGap(machine *fsm.Machine) error {
	if len(p.Gaps) == 0 {
		return nil
	}

	all, err := p.readTail()
	if err != nil {
		return err
	}
	for i := range p.Gaps {
		all.date(&p.Gaps[i])
	}

	behind := slices.DeleteFunc(all, func(entry tailEntry) bool { return entry.index < p.Gaps[0].First })
	for _, entry := range behind {
		entry.BehindGap = true
		entry.Version = fsm.Version // an older release would ignore the flag, so it must stop here
	}

	behind.markRetriedLeases()
	behind.dropOutbidLinks()
	if err := p.writeTail(behind); err != nil {
		return err
	}

	behind.markLostLeases(machine, p.entries())
	return p.writeTail(behind)
}

// date sets the times of a gap.
func (t tail) date(gap *Gap) {
	for _, entry := range t {
		if entry.index < gap.First {
			gap.After = entry.Time
		} else if entry.index > gap.Last {
			gap.Before = entry.Time
			return
		}
	}
}

// commands returns all commands of the entries.
func (t tail) commands() (all []*pb.Command) {
	for _, entry := range t {
		all = append(all, entry.Commands...)
	}
	return all
}

// markRetriedLeases marks the leases that the leader has repeated, as it does after a refusal. Counting
// both attempts would burn their keys twice.
func (t tail) markRetriedLeases() {
	// The attempts for a caller have the same request id. The leader's own leases have none, but follow
	// one another, with a command that adds keys between two attempts.
	type attemptID struct {
		space        string
		session, seq uint64
	}
	latest := map[attemptID]*pb.Lease{}
	hasAdded := map[string]bool{} // by key space, since the leader's last own lease

	for _, c := range t.commands() {
		if space := cmp.Or(c.GetGenerate().GetKeyspace(), c.GetGrowKeyspace().GetKeyspace()); space != "" {
			hasAdded[space] = true
		}

		lease := c.GetLease()
		if lease == nil {
			continue
		}

		id := attemptID{cmp.Or(lease.Keyspace, fsm.DefaultKeyspace), c.Request.GetSession(), c.Request.GetSeq()}
		if before := latest[id]; before != nil && (c.Request != nil || hasAdded[id.space]) {
			before.Retried = true
		}
		latest[id] = lease
		if c.Request == nil {
			hasAdded[id.space] = false
		}
	}
}

// dropOutbidLinks drops commands that create a link, if a later command shows that they were originally refused.
//
// For example, entry 10 asks for a link with the alias "abc123", and in entry 20 the leader generates that same key
// for another link. The leader only generates keys that have no link, so entry 10 must have been refused, perhaps
// because of an entry that is now lost. If entry 10 succeeded in the replay, it would take the key away from the
// acknowledged link of entry 20.
func (t tail) dropOutbidLinks() {
	generatedLater := map[string]bool{}
	for _, entry := range slices.Backward(t) {
		for i, c := range slices.Backward(entry.Commands) {
			link := c.GetCreateLink()
			generated := link.GetGenerated().GetKey()

			if generatedLater[cmp.Or(link.GetAlias(), link.GetTakenKey(), generated)] {
				entry.Commands = slices.Delete(entry.Commands, i, i+1)
			} else if generated != "" {
				generatedLater[generated] = true
			}
		}
	}
}

// markLostLeases preserves links whose key was leased (reserved by the leader) in a log entry that is now lost.
//
// A client can take a key first, and create a link with that key later. If the client presents no receipt (a signed
// proof that it took the key), the state machine accepts the command only if it knows the key's lease. So
// markLostLeases replays the log as a dry run, to find such commands whose key ends up without a link. It sets
// LeaseLost on these commands, which makes the state machine accept the key without a lease.
//
// A command also fails in the dry run if the client merely guessed the key, and was refused originally too.
// markLostLeases cannot tell that from a lost lease, so it marks that command as well.
func (t tail) markLostLeases(machine *fsm.Machine, log iter.Seq[fsm.LogEntry]) {
	isUnproven := func(c *pb.Command) bool {
		return c.GetCreateLink().GetTakenKey() != "" && len(c.GetCreateLink().Receipt) == 0
	}
	if !slices.ContainsFunc(t.commands(), isUnproven) {
		return
	}

	// An entry that cannot be tried ends the trial. It stops the repair later, with a better message.
	linked := map[string]bool{}
	_ = machine.ResultsAfter(log, func(_ uint64, entry *pb.Entry, results []*pb.Result) {
		for i, c := range entry.Commands {
			if link := c.GetCreateLink(); link != nil && results[i].Code == pb.Code_OK {
				linked[cmp.Or(link.Alias, link.TakenKey)] = true
			}
		}
	})

	for _, c := range t.commands() {
		if link := c.GetCreateLink(); isUnproven(c) && !linked[link.TakenKey] {
			link.LeaseLost = true
		}
	}
}

// entries returns the entries of p.Log that have commands.
func (p *Plan) entries() iter.Seq[fsm.LogEntry] {
	return func(yield func(fsm.LogEntry) bool) {
		var stored raft.Log
		for index := p.Base.Index + 1; p.Log.GetLog(index, &stored) == nil; index++ {
			if stored.Type == raft.LogCommand && !yield(fsm.LogEntry{Index: index, Term: stored.Term, Data: stored.Data}) {
				return
			}
		}
	}
}

// readTail decodes the entries of p.Log that have commands.
func (p *Plan) readTail() (t tail, err error) {
	for stored := range p.entries() {
		entry := tailEntry{Entry: &pb.Entry{}, index: stored.Index}
		if err := proto.Unmarshal(stored.Data, entry.Entry); err != nil {
			return nil, fmt.Errorf("log entry %d: %w", stored.Index, err)
		}
		t = append(t, entry)
	}
	return t, nil
}

// writeTail replaces entries of p.Log.
func (p *Plan) writeTail(t tail) error {
	for _, entry := range t {
		var stored raft.Log
		err := p.Log.GetLog(entry.index, &stored)
		if err != nil {
			return err
		}

		if stored.Data, err = proto.Marshal(entry.Entry); err != nil {
			return err
		}
		if err := p.Log.StoreLog(&stored); err != nil {
			return err
		}
	}
	return nil
}
