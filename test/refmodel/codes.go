package refmodel

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	maxBatchCodes = 100_000
	maxUses       = 1_000_000_000
	maxLabel      = 128
	maxReference  = 256
	lostBatches   = 1_000_000
)

// Codes is what is known about the codes of one redeemable key space. Its maps name a code as
// it was issued.
type Codes struct {
	LastTake    uint64
	Suspended   bool
	RedeemAgain bool
	Takes       map[uint64]*pb.Take // without counts
	Issued      map[string]uint64   // the batch of each code
	Revoked     map[string]bool     // one by one
	Redemptions map[string]map[string]*pb.Redemption

	unconfirmed between
}

// between is a range of log indexes without its ends.
type between struct {
	after, before uint64
}

// codesOf returns the codes of a redeemable key space.
func (m *Model) codesOf(name string) *Codes {
	if m.Codes == nil {
		m.Codes = map[string]*Codes{}
	}
	if m.Codes[name] == nil {
		m.Codes[name] = &Codes{
			Takes:       map[uint64]*pb.Take{},
			Issued:      map[string]uint64{},
			Revoked:     map[string]bool{},
			Redemptions: map[string]map[string]*pb.Redemption{},
		}
	}
	return m.Codes[name]
}

func (m *Model) isRedeemable(name string) bool {
	s := m.Space(name)
	return s != nil && s.Row.Redeemable
}

// refuseCodes returns why a key space has no codes, or nil.
func (m *Model) refuseCodes(name string) *pb.Result {
	switch {
	case m.Space(name) == nil:
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	case !m.isRedeemable(name):
		return code(pb.Code_NOT_REDEEMABLE)
	}
	return nil
}

// allowedKeys returns the keys at some positions that have no blocked word.
func (s *Space) allowedKeys(from, to uint64) (keys []string) {
	for pos := from; pos < to; pos++ {
		key := string(s.Perm.AppendKey(nil, pos))
		if !slices.ContainsFunc(s.Row.Blocklist, func(word string) bool {
			return strings.Contains(strings.ToLower(key), word)
		}) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (m *Model) takeCodes(op *pb.TakeCodes, idempotencyKey string) *pb.Result {
	if refused := m.refuseCodes(op.Keyspace); refused != nil {
		return refused
	}
	if op.Count == 0 || op.Count > maxBatchCodes || op.Uses > maxUses || len(op.Label) > maxLabel {
		return code(pb.Code_INVALID)
	}

	s, now := m.Space(op.Keyspace), max(m.time, 1)
	batch := &pb.Take{Owner: op.Owner, Label: op.Label, Uses: max(op.Uses, 1), CreatedAt: now, ExpiresAt: op.ExpiresAt}
	if m.since(21) && idempotencyKey != "" {
		sum := sha256.Sum256([]byte(idempotencyKey))
		batch.Request = sum[:]
	}
	first := m.codesOf(s.Row.Name).latestByRequest()[string(batch.Request)]
	if first != nil && now-idempotencyKept < first.CreatedAt && first.CreatedAt < now+idempotencyKept {
		return code(pb.Code_TAKE_EXISTS)
	}

	batch.NotBefore = op.NotBefore
	if op.Ttl != 0 {
		batch.ExpiresAt = now + op.Ttl
	}
	if (op.Ttl != 0 || op.ExpiresAt != 0) && m.isNeverValid(batch) {
		return code(pb.Code_LINK_TIMES)
	}
	if why := m.whyNoKeys(s.Row.Name); why != pb.Code_OK {
		return code(why)
	}

	r := &pb.Result{Count: op.Count, NotBefore: op.NotBefore}
	var issued []string
	for left := op.Count; left > 0; left = op.Count - uint64(len(issued)) {
		if s.Row.Unused < left || s.Row.ClaimFrom != "" {
			m.generate(&pb.Generate{Keyspace: op.Keyspace, Count: max(left, min(10_000_000, s.Perm.Size()/100))})
		}
		leased := m.lease(&pb.Lease{Keyspace: op.Keyspace, Count: left, Direct: true, Owner: op.Owner, Jump: op.Jump})
		if leased.Code != pb.Code_OK {
			return leased
		}
		for _, g := range leased.Grants {
			issued, r.Grants = append(issued, s.allowedKeys(g.From, g.From+g.Count)...), append(r.Grants, g)
		}
	}
	if m.since(19) {
		slices.SortFunc(r.Grants, func(a, b *pb.Grant) int { return cmp.Compare(a.From, b.From) })
	}

	c := m.codesOf(s.Row.Name)
	batch.Id = max(c.LastTake+1, uint64(now)*1000)
	c.LastTake = batch.Id
	c.Takes[batch.Id] = batch
	r.Take = batch.Id
	if m.since(13) {
		r.ExpiresAt = batch.ExpiresAt
	}

	for _, key := range issued {
		c.Issued[key] = batch.Id
	}
	return r
}

// latestByRequest returns the batch with the highest id for each hash of an idempotency key.
func (c *Codes) latestByRequest() map[string]*pb.Take {
	latest := map[string]*pb.Take{}
	for id, batch := range c.Takes {
		if request := string(batch.Request); request != "" && latest[request].GetId() < id {
			latest[request] = batch
		}
	}
	return latest
}

var lookAlikes = strings.NewReplacer("-", "", "O", "0", "o", "0", "I", "1", "i", "1", "L", "1", "l", "1")

// meant returns the key that a typed text means in one tier (the keys of one length), or "".
func (s *Space) meant(text string) string {
	if row := s.Row; strings.EqualFold(row.Alphabet, keyspace.Alphabets["crockford32"]) {
		prefix, typed := lookAlikes.Replace(row.Prefix), lookAlikes.Replace(text)
		if start := typed[:min(len(prefix), len(typed))]; start == prefix ||
			row.CaseInsensitive && strings.EqualFold(start, prefix) {
			text = row.Prefix + typed[len(prefix):]
		}
	}
	if pos, ok := s.Perm.Position(text); ok {
		return string(s.Perm.AppendKey(nil, pos))
	}
	unnumbered, _ := s.Perm.Canonical(text)
	return unnumbered
}

// Standing returns how many redemptions of a code were not undone.
func (c *Codes) Standing(key string) (n uint64) {
	for _, r := range c.Redemptions[key] {
		if r.UndoneAt == 0 {
			n++
		}
	}
	return n
}

func (c *Codes) usesLeft(key string) uint64 {
	uses := c.Takes[c.Issued[key]].Uses
	return uses - min(uses, c.Standing(key))
}

func (c *Codes) isRevoked(key string) bool {
	return c.Revoked[key] || c.Takes[c.Issued[key]].RevokedAt != 0
}

// Refusal returns why a code, as it is issued, is not valid at a time, or Code_OK.
func (c *Codes) Refusal(key string, clock int64) pb.Code {
	switch batch := c.Takes[c.Issued[key]]; {
	case batch == nil:
		return pb.Code_CODE_NOT_ISSUED
	case c.isRevoked(key):
		return pb.Code_CODE_REVOKED
	case c.usesLeft(key) == 0:
		return pb.Code_CODE_REDEEMED
	case batch.ExpiresAt != 0 && batch.ExpiresAt <= clock:
		return pb.Code_CODE_EXPIRED
	case batch.NotBefore > clock:
		return pb.Code_CODE_NOT_YET
	}
	return pb.Code_OK
}

func (c *Codes) put(key, reference string, r *pb.Redemption) {
	if c.Redemptions[key] == nil {
		c.Redemptions[key] = map[string]*pb.Redemption{}
	}
	c.Redemptions[key][reference] = r
}

func (m *Model) changeCode(op *pb.ChangeCode) *pb.Result {
	if refused := m.refuseCodes(op.Keyspace); refused != nil {
		return refused
	}
	if !isValidChange(op) {
		return code(pb.Code_INVALID)
	}

	key := ""
	for _, s := range m.Lengths(op.Keyspace) {
		key += s.meant(op.Code) // one tier at most
	}
	if key == "" {
		return code(pb.Code_CODE_MISTYPED)
	}

	c := m.codesOf(m.Space(op.Keyspace).Row.Name)
	batch := c.Takes[c.Issued[key]]
	if batch == nil {
		return code(pb.Code_CODE_NOT_ISSUED)
	}

	change := &pb.CodeChange{Code: key, Take: batch.Id, Label: batch.Label}
	switch op.Action {
	case pb.ChangeCode_REVOKE:
		return m.revokeCode(c, change)
	case pb.ChangeCode_UNDO:
		return m.undoRedemption(c, change, op.Reference)
	default:
		return m.redeem(c, change, op.Reference)
	}
}

// isValidChange reports whether the action is known, and has a reference if and only if it is
// about a redemption.
func isValidChange(op *pb.ChangeCode) bool {
	switch op.Action {
	case pb.ChangeCode_REDEEM, pb.ChangeCode_UNDO:
		return op.Reference != "" && len(op.Reference) <= maxReference
	case pb.ChangeCode_REVOKE:
		return op.Reference == ""
	}
	return false
}

func (m *Model) revokeCode(c *Codes, change *pb.CodeChange) *pb.Result {
	key := change.Code
	wasRevoked := c.Revoked[key]
	if m.since(13) {
		wasRevoked = c.isRevoked(key)
	}

	if c.Takes[c.Issued[key]].RevokedAt == 0 {
		c.Revoked[key] = true
	}
	return &pb.Result{CodeChange: change, Replayed: m.since(12) && wasRevoked}
}

// undoRedemption also accepts an unknown reference, so that a late redemption with it is refused.
func (m *Model) undoRedemption(c *Codes, change *pb.CodeChange, reference string) *pb.Result {
	key := change.Code
	old := c.Redemptions[key][reference]
	wasUndone := old.GetUndoneAt() != 0
	if !wasUndone {
		c.put(key, reference, &pb.Redemption{
			Time:     old.GetTime(),
			UsesLeft: old.GetUsesLeft(),
			Index:    old.GetIndex(),
			UndoneAt: max(m.time, 1),
		})
	}

	change.Time = old.GetTime()
	change.UsesLeft = c.usesLeft(key)
	return &pb.Result{CodeChange: change, Replayed: m.since(12) && wasUndone}
}

func (m *Model) redeem(c *Codes, change *pb.CodeChange, reference string) *pb.Result {
	key := change.Code
	old := c.Redemptions[key][reference]
	switch {
	case old.GetUndoneAt() != 0:
		return code(pb.Code_REDEMPTION_UNDONE)
	case old.GetIndex() > c.unconfirmed.after && old.GetIndex() < c.unconfirmed.before:
		return code(pb.Code_REDEMPTION_UNCONFIRMED)
	case old != nil:
		change.Time = old.Time
		change.UsesLeft = old.UsesLeft
		return &pb.Result{CodeChange: change, Replayed: m.since(12)}
	}

	if why := c.Refusal(key, m.State.Clock); why != pb.Code_OK {
		return code(why)
	}
	if c.Suspended {
		return code(pb.Code_REDEMPTIONS_LOST)
	}
	if m.State.Pause != nil {
		return code(pb.Code_REDEMPTIONS_PAUSED)
	}

	change.Time = max(m.time, 1)
	change.UsesLeft = c.usesLeft(key) - 1
	r := &pb.Redemption{Time: change.Time, UsesLeft: change.UsesLeft}
	if m.since(12) {
		r.Index = m.index
	}
	c.put(key, reference, r)
	return &pb.Result{CodeChange: change}
}

func (m *Model) revokeBatch(op *pb.RevokeTake) *pb.Result {
	if refused := m.refuseCodes(op.Keyspace); refused != nil {
		return refused
	}

	c := m.codesOf(m.Space(op.Keyspace).Row.Name)
	batch := c.Takes[op.Take]
	if batch == nil {
		return code(pb.Code_TAKE_NOT_FOUND)
	}
	if op.As != "" && op.As != batch.Owner {
		return code(pb.Code_NOT_OWNER)
	}

	r := &pb.Result{Count: c.sizeOf(batch), Replayed: m.since(13) && batch.RevokedAt != 0}
	if batch.RevokedAt == 0 {
		batch.RevokedAt = max(m.time, 1)
	}
	return r
}

func (m *Model) suspendCodes(unconfirmed between) {
	for _, s := range m.Spaces {
		if s.Row.Redeemable && m.Space(s.Row.Name) == s {
			c := m.codesOf(s.Row.Name)
			c.Suspended, c.LastTake = true, c.LastTake+lostBatches
			if m.since(12) && c.unconfirmed == (between{}) {
				c.unconfirmed = unconfirmed
			}
		}
	}
}

// restoreCodes adds what only the backup knows, and suspends all key spaces if there was any,
// or if the log was lost.
func (m *Model) restoreCodes(b *backup, adopts, ahead, isDisaster bool) {
	lost := adopts || ahead || isDisaster
	if adopts {
		m.Codes, b.Codes = b.Codes, nil
	}

	for name, theirs := range b.Codes {
		lost = m.codesOf(name).add(theirs) || lost
	}

	if ahead && !m.since(14) {
		m.revokeExcluded()
	}
	if lost {
		m.suspendCodes(between{})
	}
}

// add reports whether theirs had something new. It assumes that no code was issued by two takes.
func (c *Codes) add(theirs *Codes) (isNew bool) {
	for id, batch := range theirs.Takes {
		if c.Takes[id] == nil {
			c.Takes[id] = proto.CloneOf(batch)
			c.LastTake = max(c.LastTake, id)
			isNew = true
		}

		own := c.Takes[id]
		if own.RevokedAt == 0 && batch.RevokedAt != 0 {
			own.RevokedAt, isNew = batch.RevokedAt, true
		}

		if own.StartUpdatedAt < batch.StartUpdatedAt {
			own.NotBefore = batch.NotBefore
			own.StartUpdatedAt = batch.StartUpdatedAt
			isNew = true
		}
		if own.UpdatedAt < batch.UpdatedAt {
			own.ExpiresAt = batch.ExpiresAt
			own.UpdatedAt = batch.UpdatedAt
			isNew = true
		}
	}

	maps.Copy(c.Issued, theirs.Issued)
	for key := range theirs.Revoked {
		if !c.isRevoked(key) {
			c.Revoked[key], isNew = true, true
		}
	}

	for key, all := range theirs.Redemptions {
		for reference, r := range all {
			switch own := c.Redemptions[key][reference]; {
			case own == nil:
				c.put(key, reference, &pb.Redemption{Time: r.Time, UsesLeft: r.UsesLeft, UndoneAt: r.UndoneAt})
				isNew = true
			case own.UndoneAt == 0 && r.UndoneAt != 0:
				own.UndoneAt, isNew = r.UndoneAt, true
			}
		}
	}

	return isNew
}
