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

// KeyspaceStats describes a key space and its usage. Counts are in keys.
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

	Standalone bool // as in KeyspaceRequest
	// CaseInsensitive is set if keys may be written in either case.
	CaseInsensitive bool
	Restricted      bool // as in KeyspaceRequest
	RequireReceipt  bool // as in KeyspaceRequest
	// Lengths lists the key lengths, shortest first. All but the last are fully generated.
	Lengths []LengthStats
	Grows   bool // whether it continues with longer keys when it runs out
	// GrowthBlocked is the reason why a key space that is set to grow cannot, or "".
	GrowthBlocked string
	// Codes is nil unless the key space is redeemable.
	Codes *pb.CodeSpace
}

// LengthStats is the usage of one key length of a key space.
type LengthStats struct {
	Length             int
	Size, Unused, Used uint64
}

// Usages returns the statistics of the key spaces with these rows, in the order of their first
// rows.
func Usages(m *fsm.Machine, rows []*pb.Keyspace, buffers map[string]keybuf.Stats, now time.Time) []KeyspaceStats {
	lengths := map[string][]*pb.Keyspace{}
	for _, row := range rows {
		lengths[row.Name] = append(lengths[row.Name], row)
	}
	stats := make([]KeyspaceStats, 0, len(lengths))
	for _, row := range rows {
		if all := lengths[row.Name]; all[0] == row {
			stats = append(stats, Usage(m, all, buffers[row.Name], now))
		}
	}
	return stats
}

// Usage returns the statistics of the key space with these lengths. b describes the leader's
// buffer. Read it before the rows, which then have all leases that it knows.
func Usage(m *fsm.Machine, lengths []*pb.Keyspace, b keybuf.Stats, now time.Time) KeyspaceStats {
	row := lengths[len(lengths)-1]
	s := KeyspaceStats{
		Name:            row.Name,
		Alphabet:        row.Alphabet,
		Length:          int(row.Length),
		Prefix:          row.Prefix,
		Check:           row.Check,
		CaseInsensitive: row.CaseInsensitive,
		Restricted:      row.Restricted,
		RequireReceipt:  row.RequireReceipt,
		Blocked:         len(row.Blocklist),
		Buffered:        uint64(b.Available),
		Standalone:      row.Standalone,
	}

	for _, row := range lengths {
		length := LengthStats{Length: int(row.Length), Size: 1, Unused: row.Unused, Used: row.Used}
		for range row.Length {
			length.Size *= uint64(len(row.Alphabet))
		}
		s.Lengths = append(s.Lengths, length)
		s.Size += length.Size
		s.Unused += row.Unused
		s.Used += row.Used
		s.Regained += row.Regained
	}

	s.Generated = s.Unused + s.Used
	if codes, err := m.Codes(row.Name); err == nil {
		s.Codes, _ = codes.Space() // an error of the store shows up elsewhere soon enough
	}

	if err := cmp.Or(m.Growth(row), propose.CheckSupported(m, issuer.GrowCommand(row))); err == nil {
		s.Grows = true
	} else if !errors.Is(err, fsm.ErrKeyspaceExhausted) {
		s.GrowthBlocked = err.Error()
	}

	lengths = withoutOldBuffer(lengths, m.AppliedTerm())
	s.setCounts(fsm.CountKeys(lengths, unreported(lengths[0], b), now.UnixMilli()))
	return s
}

// withoutOldBuffer returns rows that count the buffer of an earlier term as lost. The log does
// so a second or more after the election (Issuer.CountLost). Until then the keys would count as
// left, even those that callers have received.
func withoutOldBuffer(lengths []*pb.Keyspace, term uint64) []*pb.Keyspace {
	if lengths[0].Buffered == 0 || lengths[0].BufferTerm >= term {
		return lengths
	}

	first := proto.CloneOf(lengths[0])
	first.Lost += first.Buffered
	first.Buffered = 0
	return append([]*pb.Keyspace{first}, lengths[1:]...)
}

// unreported returns how many keys the leader has handed out that a row still counts as
// buffered. The leader reports them once a second.
func unreported(first *pb.Keyspace, b keybuf.Stats) uint64 {
	if b.Term != first.BufferTerm {
		return 0
	}

	sinceReport := b.HandedOut - min(b.HandedOut, first.Tally.GetHandedOut())
	gone := first.Buffered - min(first.Buffered, uint64(b.Available)) // the tally lacks reports from before it began
	return min(sinceReport, gone)
}

// setCounts sets the counts that add up to the size, and the forecast.
func (s *KeyspaceStats) setCounts(c fsm.KeyCounts) {
	if s.Codes != nil { // every version has counted its codes, also those that a restore has brought back
		issuedOrBurned := c.Issued + c.Burned
		c.Issued = min(s.Codes.Counts.GetIssued(), issuedOrBurned)
		c.Burned, c.Uncertain = issuedOrBurned-c.Issued, 0
	}

	s.Issued, s.IssuedUncertain, s.Left = c.Issued, c.Uncertain, c.Left
	s.Returned = c.Returned
	s.Lost = c.Lost
	s.Burned = c.Burned
	s.Excluded = c.Excluded
	s.BlockedKeys = c.Blocked
	s.Aliases = c.Aliases
	s.Rate, s.Exhausted = c.Rate, forecast(c.Left, c.Rate)
}

// forecast returns the value of KeyspaceStats.Exhausted.
func forecast(left uint64, rate float64) time.Duration {
	switch {
	case left == 0:
		return time.Nanosecond
	case float64(left) >= rate*maxForecast.Seconds():
		return 0
	}
	return max(time.Duration(float64(left)/rate*float64(time.Second)), time.Nanosecond)
}

// maxForecast limits how far ahead KeyspaceStats.Exhausted looks.
const maxForecast = 100 * 365 * 24 * time.Hour

// LeaderBuffers returns the statistics of the leader's buffers, or none if the leader is
// unreachable.
func LeaderBuffers(ctx context.Context, leader forward.Ref, poller *peers.Poller) map[string]keybuf.Stats {
	if leader.ID == "" {
		return nil
	}
	m := poller.Ask(ctx, raft.Server{ID: raft.ServerID(leader.ID), Address: raft.ServerAddress(leader.Addr)})
	buffers := map[string]keybuf.Stats{}
	for _, b := range m.Status.GetBuffers() {
		buffers[b.Keyspace] = keybuf.Stats{Available: int(b.Buffered), Term: b.Term, HandedOut: b.HandedOut}
	}
	return buffers
}
