package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// servedLog is a log, together with what its callers were told.
type servedLog struct {
	*driver
	random   *rand.Rand
	jump     uint64
	commands []*pb.Command // one for each entry

	issued []*pb.Grant    // of the key space digits
	links  map[string]int // by key, the number of the entry that created the link
	codes  map[string]int // the same for the batch of each code
}

func withGifts(t *testing.T) *driver {
	d := newDriver(t)
	d.ok(createKeyspace(gifts))
	return d
}

func (s *servedLog) serve(c *pb.Command) *pb.Result {
	s.commands = append(s.commands, c)
	s.now++
	return s.ok(c)
}

// lease generates keys only if a leader would. After a jump, most leases generate their own.
func (s *servedLog) lease(count uint64, isDirect bool) *pb.Result {
	if s.keyspace(digits).Unused < count {
		s.serve(generate(digits, count))
	}

	result := s.serve(cmd(&pb.Lease{Keyspace: digits, Count: count, Direct: isDirect, Jump: s.jump}))
	s.issued = append(s.issued, result.Grants...)
	return result
}

func (s *servedLog) link(c *pb.Command) {
	key := s.serve(c).Key
	s.links[key] = len(s.commands) - 1
}

func (s *servedLog) serveOneCaller() {
	switch s.random.IntN(5) {
	case 0:
		s.lease(30_000, true)

	case 1:
		buffer := s.lease(10_000, false).Grants[0]
		s.link(s.generated(digits, buffer.Lease, buffer.From))
		s.link(s.generated(digits, buffer.Lease, buffer.From+buffer.Count-1))

	case 2:
		result := s.lease(100, true)
		keys := s.keysOf(digits, result)
		withReceipt := taken(digits, keys[99])
		withReceipt.GetCreateLink().Receipt = s.receiptOf(digits, result)
		s.link(taken(digits, keys[0]))
		s.link(withReceipt)

	default:
		batch := &pb.TakeCodes{Keyspace: gifts.Name, Count: 1 + s.random.Uint64N(5), Uses: uint64(1 + len(s.commands)), Jump: s.jump}
		for _, code := range s.keysOf(gifts.Name, s.serve(cmd(batch))) {
			s.codes[code] = len(s.commands) - 1
		}
	}
}

// leaseLost returns a copy of a command, in which a new link needs no lease behind a gap.
func leaseLost(c *pb.Command) *pb.Command {
	c = proto.CloneOf(c)
	if link := c.GetCreateLink(); link != nil {
		link.LeaseLost = true
	}
	return c
}

// repairedWithout returns a machine that has applied the log without one entry, and then a recovery.
func (s *servedLog) repairedWithout(t *testing.T, lost int) *driver {
	d := withGifts(t)
	for i, c := range s.commands {
		d.index++
		d.now++
		if i != lost {
			entry := &pb.Entry{Version: Version, Time: d.now, Commands: []*pb.Command{leaseLost(c)}, BehindGap: i > lost}
			check.Must(d.m.Apply([]LogEntry{encodeEntry(d.index, d.term, entry)}))
		}
	}

	d.ok(recoverJumps())
	return d
}

// If a log entry is unreadable, the later entries would get other positions and lease ids than they originally had.
// The repair keeps the links of those entries, but drops their batches of voucher codes.
//
// Each entry of some random logs is lost in turn.
func TestP1_EntriesBehindAGap(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		random := rand.New(rand.NewPCG(seed, 1))
		served := &servedLog{
			driver: withGifts(t),
			random: random,
			jump:   random.Uint64(),
			links:  map[string]int{},
			codes:  map[string]int{},
		}
		for range 25 {
			served.serveOneCaller()
		}

		for lost := range served.commands {
			t.Run(fmt.Sprintf("seed %d without entry %d", seed, lost), func(t *testing.T) {
				served.checkRepair(t, served.repairedWithout(t, lost), lost)
			})
		}
	}
}

func (s *servedLog) checkRepair(t *testing.T, repaired *driver, lost int) {
	repaired.checkCounters(digits)
	repaired.checkCounters(gifts.Name)

	// No key can come again.
	row := repaired.keyspace(digits)
	check.Equal(t, row.Unused, 0)
	for _, grant := range s.issued {
		if end := grant.From + grant.Count; end > row.HighWaterMark {
			t.Fatalf("keys were issued up to %d, but are burned up to %d", end, row.HighWaterMark)
		}
	}

	// Only the link of the lost entry is gone.
	for key, entry := range s.links {
		if entry != lost {
			check.Equal(t, repaired.urlOf(key), s.urlOf(key))
		}
	}

	// A code has its own terms, or is not issued. The batches before the gap stay.
	reader := check.Must(repaired.m.Codes(gifts.Name))
	for code, entry := range s.codes {
		var uses uint64
		if entry < lost {
			uses = s.commands[entry].GetTakeCodes().Uses
		}
		check.Equal(t, check.Must(reader.Verify(code)).UsesLeft, uses)
	}
}

// behindGap applies a command in an entry that follows a lost one.
func (d *driver) behindGap(c *pb.Command) *pb.Result {
	d.index++
	entry := &pb.Entry{Version: Version, Time: d.now, Commands: []*pb.Command{c}, BehindGap: true}
	return check.Must(d.m.Apply([]LogEntry{encodeEntry(d.index, d.term, entry)}))[0][0]
}

func TestALinkBehindAGapNeedsAKeyThatMayHaveBeenIssued(t *testing.T) {
	d := newDriver(t)
	d.ok(alias(d.key(digits, 7)))
	d.exclude(digits, 8, 9, func(uint64) bool { return true })
	d.ok(requireReceipt(hex, true))
	check.Equal(t, d.behindGap(leaseLost(taken(digits, d.key(digits, 9)))).Code, pb.Code_OK)

	for name, c := range map[string]struct {
		link *pb.Command
		want pb.Code
	}{
		"an alias":          {taken(digits, d.key(digits, 7)), pb.Code_KEY_BOUND},
		"an excluded key":   {taken(digits, d.key(digits, 8)), pb.Code_KEY_NOT_TAKEN},
		"a second link":     {d.generated(digits, 1, 9), pb.Code_KEY_BOUND},
		"beyond the margin": {leaseLost(taken(digits, d.key(digits, 150_000))), pb.Code_KEY_NOT_TAKEN},
		"a guessed key":     {taken(digits, d.key(digits, 10)), pb.Code_KEY_NOT_TAKEN},
		"no key yet":        {cmd(&pb.CreateLink{Link: &pb.Link{Url: "https://go.dev/"}}), pb.Code_GENERATED_KEY_BOUND},
		"no receipt":        {taken(hex, d.key(hex, 1)), pb.Code_RECEIPT_REQUIRED},
	} {
		t.Run(name, func(t *testing.T) { check.Equal(t, d.behindGap(c.link).Code, c.want) })
	}

	// A key from the leader's buffer shows how far the lost leases got.
	check.Equal(t, d.behindGap(d.generated(digits, 1, 600_000)).Code, pb.Code_OK)
	d.ok(recoverJumps())
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(750_001))
	d.checkCounters(digits)
}

func TestALeaseBehindAGapAddsALostTier(t *testing.T) {
	d := newDriver(t)
	d.issue(digits, 1_000_000)

	check.Equal(t, d.behindGap(direct(digits, 5000)).Count, 5000)
	check.Equal(t, d.keyspace(digits).Length, 7)
}

// The lost entry may have ended the retirement.
func TestP1_ALeaseBehindAGapCountsInARetiredKeySpace(t *testing.T) {
	d := withGifts(t)
	d.ok(cmd(&pb.UpdateKeyspace{Keyspace: gifts.Name, Retired: new(true)}))

	check.Equal(t, d.behindGap(takeCodes(gifts.Name, 100, 1)).Count, 100)
}

// The lost entries have added a key space and a lease, so the commands name other ids than the state has.
func TestIDsDoNotCountBehindAGap(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	grant := d.behindGap(lease(digits, 100)).Grants[0]

	release := &pb.Release{Keyspace: digits, Grants: []*pb.Grant{{Lease: grant.Lease + 1, From: 5, Count: 1}}}
	check.Equal(t, d.behindGap(cmd(release)).Count, 1)
	check.Equal(t, d.behindGap(alias(d.key(digits, 5))).Code, pb.Code_OK)

	link := taken(digits, d.key(digits, 6))
	receipt := Receipt{Space: 77, Grants: []Grant{{Lease: grant.Lease + 1, From: 6, Count: 1}}}
	link.GetCreateLink().Receipt = receipt.Seal(nil, d.m.ReceiptSecret())
	check.Equal(t, d.behindGap(link).Code, pb.Code_OK)
}
