package refmodel

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const largeKeyspace = 10_000_000_000

func (m *Model) suspensionID() uint64 { return max(uint64(m.time)<<20^m.index, 1) }

// whyNoKeys returns the refusal of a key space that issues no keys, or OK.
func (m *Model) whyNoKeys(name string) pb.Code {
	tiers := m.Lengths(name)
	switch {
	case m.isRetired(name):
		return pb.Code_KEYSPACE_RETIRED
	case len(tiers) > 0 && tiers[0].Row.Suspension != 0:
		return pb.Code_KEYSPACE_SUSPENDED
	case m.State.Pause != nil && m.isSmall(name):
		return pb.Code_KEYS_PAUSED
	}
	return pb.Code_OK
}

// toSuspend returns the key spaces that a disaster suspends.
func toSuspend(spaces []*Space) map[string]bool {
	all, names := &Model{Spaces: spaces}, map[string]bool{}
	for _, s := range spaces {
		if s.Row.Suspension != 0 || all.Space(s.Row.Name).Perm.Size() < largeKeyspace {
			names[s.Row.Name] = true
		}
	}
	return names
}

func (m *Model) suspend(names map[string]bool) {
	m.State.KeyspacesInDoubt = true
	if m.since(21) && m.State.Disaster == nil {
		m.State.Disaster = &pb.Disaster{}
	}
	for name := range names {
		m.Lengths(name)[0].Row.Suspension = m.suspensionID()
	}
}

// noteLostNodes adds nodes to the open disaster, if there is one.
func (m *Model) noteLostNodes(ids []string) {
	if open := m.State.Disaster; open != nil {
		open.LostNodes = slices.Compact(slices.Sorted(slices.Values(append(ids, open.LostNodes...))))
	}
}

// noteOmitted adds to the open disaster, if there is one, what the backup of another cluster does not bring.
func (m *Model) noteOmitted(h *pb.BackupHeader) {
	if open := m.State.Disaster; open != nil && h.ClusterId != m.State.ClusterId {
		isSilent := h.Version < 21
		open.LostTokens = open.LostTokens || h.HasTokens || isSilent
		open.LostWebhooks = open.LostWebhooks || h.HasWebhooks || isSilent
	}
}

func (m *Model) confirmKeyspaces() *pb.Result {
	result := &pb.Result{}
	if m.State.KeyspacesInDoubt {
		result.Count = 1
	}
	for _, c := range m.Codes {
		if c.RedeemAgain {
			result.Count = 1
		}
		c.RedeemAgain = false
	}
	m.State.KeyspacesInDoubt = false
	m.State.Disaster = nil
	return result
}

// half returns how many free positions a suspended tier keeps.
func half(row *pb.Keyspace) uint64 {
	free := SpaceOf(row).Size() - row.Used
	left := free + row.Buffered
	return min(free, left-left/2)
}

// keepHalf lowers the burn limit of a suspended tier until keep positions are certainly free. known is the
// high-water mark, with aliases above it. atFloor is the limit of the floor, or 0. keepHalf also returns how
// many positions below known must stay free.
func keepHalf(size, known, aliases, keep, mark, atFloor uint64) (lowered, below uint64) {
	if keep == 0 {
		return mark, 0
	}

	above := minus(size-known, aliases)
	lowered = min(mark, known+minus(above, keep))
	if atFloor > 0 {
		return max(lowered, atFloor), 0
	}
	return lowered, minus(keep, above)
}

// lowestFree returns up to count positions below mark that none of the tiers has used.
func lowestFree(count, mark uint64, tiers ...*Space) (free []uint64) {
	for pos := uint64(0); pos < mark && uint64(len(free)) < count; pos++ {
		isUsed := false
		for _, s := range tiers {
			isUsed = isUsed || s.Used(pos) != nil
		}
		if !isUsed {
			free = append(free, pos)
		}
	}
	return free
}

// isUsedForGood reports whether a key can never become free again, even at the winner of a split brain.
func (m *Model) isUsedForGood(s *Space, key string) bool {
	pos, _ := s.Perm.Position(key)
	used := s.Used(pos)
	if used == nil || pos >= s.Row.HighWaterMark {
		return false
	}

	recoveries := m.State.Recoveries
	isFinal := s.Row.Redeemable || len(recoveries) > 0 && used.Index < recoveries[len(recoveries)-1].Index
	isOfRecovery := slices.ContainsFunc(recoveries, func(r *pb.Recovery) bool { return r.Index == used.Index })
	isUnreported := used.Lease == 0 && (isOfRecovery || used.Time == s.Row.CreatedAt)
	return used.Purpose == pb.Purpose_BLOCKED && !isUnreported || used.Purpose == pb.Purpose_LEASE && isFinal
}

// isInDoubt reports whether a stored result answers c with keys of a key space that began small, from before the
// last disaster or the last report of an overlap.
func (m *Model) isInDoubt(stored *pb.Result, c *pb.Command) bool {
	recoveries := m.State.Recoveries
	isBeforeDisaster := len(recoveries) > 0 && stored.Index < recoveries[len(recoveries)-1].Index
	if !m.since(20) || !isBeforeDisaster && stored.Index >= m.State.OverlapReportedAt {
		return false
	}

	asksForKeys := c.GetLease() != nil || c.GetTakeCodes() != nil
	return asksForKeys && len(stored.Grants) > 0 && m.beganSmall(c.GetLease().GetKeyspace()+c.GetTakeCodes().GetKeyspace())
}

func (m *Model) beganSmall(name string) bool {
	tiers := m.Lengths(name)
	return len(tiers) > 0 && tiers[0].Perm.Size() < largeKeyspace
}

// noteOverlap records that the other side of a split brain has excluded a key that is used here, and not excluded.
func (m *Model) noteOverlap(s *Space, key string) {
	pos, ok := s.Perm.Position(key)
	if !ok || !m.beganSmall(s.Row.Name) {
		return
	}

	isExcluded, _ := m.exclusion(s, pos)
	if s.Used(pos) != nil && !isExcluded {
		m.State.OverlapReportedAt = m.index
	}
}
