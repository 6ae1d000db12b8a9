package keyrequests

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// KeyspaceStats describes a key space and its usage. Counts are in keys. Package cluster has an
// alias for it, whose comment lists the fields too.
type KeyspaceStats struct {
	Name      string
	Alphabet  string
	Length    int // the length of new keys, without prefix and check character
	Prefix    string
	Check     bool
	Blocked   int // the number of blocked words
	Size      uint64
	Generated uint64 // Unused + Used
	Unused    uint64
	Used      uint64
	Returned  uint64 // used keys that are in quarantine
	Buffered  uint64 // used keys that are in the leader's memory
	Lost      uint64 // an upper bound of the used keys that were lost with a leader's buffer
	Regained  uint64 // keys no longer counted in Lost: their leader was still running and returned them

	// These add up to Size, together with Returned and Lost.
	Issued      uint64 // keys that callers and links have received, and have not returned
	Left        uint64 // keys that can still be issued; an upper bound if there are blocked words
	Burned      uint64
	Excluded    uint64 // excluded keys that were not issued, lost or burned
	BlockedKeys uint64 // keys that leases have passed over for a blocked word
	Aliases     uint64
	// IssuedUncertain is the part of Issued that was used before the cluster began to count. It
	// may include keys that were burned, blocked or claimed as aliases.
	IssuedUncertain uint64

	// Rate is the number of keys that leave the key space per second, averaged over up to a week.
	Rate float64
	// Exhausted is the time until Left is 0 at that rate, and at least a nanosecond; 0 if it is
	// over 100 years.
	Exhausted time.Duration
	// Comeback says when the returned keys can be issued again.
	Comeback fsm.Comeback
	// History is the past usage from which Rate is computed.
	History []fsm.KeyPeriod

	Standalone bool // as in pb.Keyspace
	// CaseInsensitive is set if keys may be written in either case.
	CaseInsensitive    bool
	Restricted         bool   // as in pb.Keyspace
	RequireReceipt     bool   // as in pb.Keyspace
	WritersNeedReceipt bool   // as in pb.Keyspace
	NoLeadingZero      bool   // as in keyspace.Space
	Retired            bool   // as in pb.Keyspace
	Suspension         uint64 // as in pb.Keyspace
	// Pause is the long downtime after which the key space issues no keys or redeems no codes, or nil.
	Pause *pb.Pause
	// Lengths lists the tiers, one for each key length, shortest first. All but the last are fully
	// generated.
	Lengths []LengthStats
	Grows   bool // whether it continues with longer keys when it runs out
	// GrowthBlocked is the reason why a key space that is set to grow cannot, or "".
	GrowthBlocked string
	// Codes is nil unless the key space is redeemable.
	Codes *pb.CodeSpace
}

// LengthStats is the usage of one tier of a key space, that is, of all its keys of one length.
type LengthStats struct {
	Length int
	Size   uint64
	Unused uint64
	Used   uint64
}

// Usages returns the statistics of the key spaces with these rows, in the order of their first rows. A key
// space has one row for each tier.
func Usages(m *fsm.Machine, rows []*pb.Keyspace, buffers map[string]keybuf.Stats, now time.Time) []KeyspaceStats {
	byName := map[string][]*pb.Keyspace{}
	for _, row := range rows {
		byName[row.Name] = append(byName[row.Name], row)
	}

	stats := make([]KeyspaceStats, 0, len(byName))
	for _, row := range rows {
		tiers := byName[row.Name]
		if row == tiers[0] {
			stats = append(stats, Usage(m, tiers, buffers[row.Name], now))
		}
	}
	return stats
}

// Usage returns the statistics of a key space. It combines two sources:
//
//   - tiers holds the state machine's rows for the key space: one row for each key length, shortest first.
//   - buffer describes the keys that the leader has reserved and keeps in memory.
//
// The caller must ask the leader about its buffer first, and read the rows afterwards. Otherwise the buffer
// could include newly reserved keys that the rows do not show yet.
func Usage(m *fsm.Machine, tiers []*pb.Keyspace, buffer keybuf.Stats, now time.Time) KeyspaceStats {
	newest := tiers[len(tiers)-1]
	s := KeyspaceStats{
		Name:               newest.Name,
		Alphabet:           newest.Alphabet,
		Length:             int(newest.Length),
		Prefix:             newest.Prefix,
		Check:              newest.Check,
		CaseInsensitive:    newest.CaseInsensitive,
		Restricted:         newest.Restricted,
		RequireReceipt:     newest.RequireReceipt,
		WritersNeedReceipt: newest.WritersNeedReceipt,
		Blocked:            len(newest.Blocklist),
		Buffered:           uint64(buffer.Available),
		Standalone:         newest.Standalone,
		NoLeadingZero:      newest.NoLeadingZero,
		Retired:            newest.Retired,
		Suspension:         tiers[0].Suspension,
	}

	for _, row := range tiers {
		s.addTier(row)
	}
	s.Generated = s.Unused + s.Used

	// An error of the store shows up elsewhere soon enough. Only a redeemable key space has codes.
	s.Comeback, _ = m.Comeback(tiers)
	if codes, err := m.Codes(newest.Name); err == nil {
		s.Codes, _ = codes.Space()
	}
	s.Grows, s.GrowthBlocked = growth(m, newest)
	s.Pause = m.PauseOf(newest)

	tiers = withoutOldBuffer(tiers, m.AppliedTerm())
	counts := fsm.CountKeys(tiers, unreported(tiers[0], buffer), now.UnixMilli())
	s.setCounts(counts)
	s.History = fsm.KeyHistory(tiers, counts, now.UnixMilli())
	return s
}

// addTier adds the row of one tier to the statistics.
func (s *KeyspaceStats) addTier(row *pb.Keyspace) {
	size := fsm.SpaceOf(row).Size()
	s.Lengths = append(s.Lengths, LengthStats{
		Length: int(row.Length),
		Size:   size,
		Unused: row.Unused,
		Used:   row.Used,
	})
	s.Size += size
	s.Unused += row.Unused
	s.Used += row.Used
	s.Regained += row.Regained
}

// growth reports whether a key space will continue with longer keys after its newest tier. If it is set to
// do so but cannot, obstacle says why.
func growth(m *fsm.Machine, newest *pb.Keyspace) (grows bool, obstacle string) {
	err := cmp.Or(m.Growth(newest), propose.CheckSupported(m, issuer.GrowCommand(newest)))
	switch {
	case err == nil:
		return true, ""
	case errors.Is(err, fsm.ErrKeyspaceExhausted):
		// The key space is not set to grow.
		return false, ""
	default:
		return false, err.Error()
	}
}

// withoutOldBuffer corrects the statistics of a key space after an election. The keys that a previous leader had in
// its buffer are lost, but the state machine may still count them as available. In an idle key space, that can last
// a second or more (see Issuer.CountLost).
//
// tiers holds the key space's rows in the state machine, one row for each key length. withoutOldBuffer returns
// these rows with the old buffer's keys counted as lost. It needs to change only the first row, which holds the
// counts of buffered and lost keys for the whole key space.
func withoutOldBuffer(tiers []*pb.Keyspace, term uint64) []*pb.Keyspace {
	if tiers[0].Buffered == 0 || tiers[0].BufferTerm >= term {
		return tiers
	}

	first := proto.CloneOf(tiers[0])
	first.Lost += first.Buffered
	first.Buffered = 0
	return append([]*pb.Keyspace{first}, tiers[1:]...)
}

// unreported returns how many keys the leader has handed out without telling the state machine yet. The leader
// writes its count of handed-out keys to the log only now and then. Until it does, the state machine counts these
// keys as buffered, so its statistics alone could lag by a second.
//
// first is the first of the key space's rows in the state machine. That row holds the counts for the whole key
// space.
func unreported(first *pb.Keyspace, buffer keybuf.Stats) uint64 {
	if buffer.Term != first.BufferTerm {
		return 0
	}

	// Estimate the number of unreported keys in two ways. Each estimate can be too high, but never too low, so use
	// the smaller one.
	//
	//   - sinceReport: if the leader has handed out 500 keys in this term and the state machine knows of 400, then
	//     100 are unreported. This is too high if the state machine began counting in the middle of the term.
	//   - gone: if the state machine counts 900 keys as buffered but the leader's buffer has only 800, then 100 are
	//     unreported. This is too high while newly reserved keys are still on their way into the buffer.
	sinceReport := buffer.HandedOut - min(buffer.HandedOut, first.Tally.GetHandedOut())
	gone := first.Buffered - min(first.Buffered, uint64(buffer.Available))
	return min(sinceReport, gone)
}

// setCounts sets the counts that add up to the size, and the forecast.
func (s *KeyspaceStats) setCounts(counts fsm.KeyCounts) {
	// A key space of voucher codes has its own counter of issued codes, which is exact. Use it instead of
	// counts.Issued, which can miscount codes that an older release issued or that were restored from a backup.
	//
	// All counts must still add up to the size of the key space. So Burned (the keys that were discarded as a
	// precaution) absorbs the difference: if Issued falls by 10, Burned rises by 10, and vice versa.
	if s.Codes != nil {
		issuedOrBurned := counts.Issued + counts.Burned
		counts.Issued = min(s.Codes.Counts.GetIssued(), issuedOrBurned)
		counts.Burned = issuedOrBurned - counts.Issued
		counts.Uncertain = 0
	}

	s.Issued = counts.Issued
	s.IssuedUncertain = counts.Uncertain
	s.Left = counts.Left
	s.Returned = counts.Returned
	s.Lost = counts.Lost
	s.Burned = counts.Burned
	s.Excluded = counts.Excluded
	s.BlockedKeys = counts.Blocked
	s.Aliases = counts.Aliases

	s.Rate = counts.Rate
	s.Exhausted = forecast(counts.Left, counts.Rate)
}

// forecast returns how long the remaining keys will last at rate keys per second. It returns 0 for
// "maxForecast or longer". Because 0 has that meaning, a key space with no keys left gets one nanosecond.
func forecast(left uint64, rate float64) time.Duration {
	switch {
	case left == 0:
		return time.Nanosecond
	case float64(left) >= rate*maxForecast.Seconds():
		return 0
	}

	seconds := float64(left) / rate
	return max(time.Duration(seconds*float64(time.Second)), time.Nanosecond)
}

// maxForecast limits how far ahead KeyspaceStats.Exhausted looks.
const maxForecast = 100 * 365 * 24 * time.Hour

// LeaderBuffers asks the leader for the statistics of its key buffers, by key space. The result is empty if
// the leader is unreachable. Usage needs these statistics, because only the leader knows how many of the keys
// that it reserved are still waiting to be handed out.
func LeaderBuffers(ctx context.Context, leader forward.Ref, poller *peers.Poller) map[string]keybuf.Stats {
	if leader.ID == "" {
		return nil
	}

	server := raft.Server{ID: raft.ServerID(leader.ID), Address: raft.ServerAddress(leader.Addr)}
	status := poller.Ask(ctx, server).Status

	buffers := map[string]keybuf.Stats{}
	for _, b := range status.GetBuffers() {
		buffers[b.Keyspace] = keybuf.Stats{
			Available: int(b.Buffered),
			Term:      b.Term,
			HandedOut: b.HandedOut,
		}
	}
	return buffers
}
