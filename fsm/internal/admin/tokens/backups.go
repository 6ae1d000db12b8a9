package tokens

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A backup lists the revoked tokens. After the loss of all nodes, a script supplies its tokens to the new
// cluster again, and must not make one valid that had leaked.

// Revoked returns the revoked tokens that a state remembers: the generated ones and then the supplied
// ones, each from the oldest to the newest.
func Revoked(view *store.View) (all []*pb.RevokedToken, err error) {
	for _, supplied := range []bool{false, true} {
		var slots []*pb.RevokedToken
		next := 0
		ring := ringKey(asRevoked, supplied)
		err := schema.EachRow(view, store.EndedTokens, ring, ringEnd(ring), func(key, value []byte) error {
			if len(key) == ringKeySize {
				next = int(binary.BigEndian.Uint16(value))
				return nil
			}

			token := &pb.RevokedToken{Id: string(value[:idLength]), Hash: slices.Clone(value[idLength:]), Supplied: supplied}
			slots = append(slots, token)
			return nil
		})
		if err != nil {
			return nil, err
		}
		all = slices.Concat(all, slots[next:], slots[:next])
	}
	return all, nil
}

// RestoreRevoked revokes the tokens that a backup lists as revoked, and records them in ended_tokens so that
// nobody can register them again.
//
// Unlike Revoke, RestoreRevoked revokes even the cluster's last admin token. For example, a new cluster got its only
// admin token from the nodes' settings, and the backup lists that token as revoked. The leader then creates a new
// admin token.
func (t *Table) RestoreRevoked(listed []*pb.RevokedToken) {
	if !t.tx.Uses(cmdset.RestoredRevocations) || len(listed) == 0 {
		return
	}

	listed = slices.DeleteFunc(slices.Clone(listed), isMalformed)
	secrets := map[string]bool{}
	for _, token := range listed {
		secrets[string(token.Hash)] = true
	}
	for _, id := range t.find(func(row *pb.Token) bool { return secrets[string(row.Hash)] }) {
		t.delete(id, asRevoked)
	}

	t.rememberUnknown(listed)
}

// isMalformed reports whether no node can have written the token into a backup.
func isMalformed(token *pb.RevokedToken) bool {
	return !isID(token.Id) || len(token.Hash) != sha256.Size
}

// rememberUnknown adds the tokens that the rings of revoked tokens lack. It only fills free slots, and
// prefers the newest tokens. Otherwise an old backup would make the cluster forget later revocations.
func (t *Table) rememberUnknown(listed []*pb.RevokedToken) {
	known := map[string]bool{}
	free := map[bool]int{false: maxEnded, true: maxEnded} // by whether the ring is for supplied tokens
	t.tx.Batch.Scan(store.EndedTokens, []byte{byte(asRevoked)}, []byte{byte(asRevoked) + 1}, func(key, value []byte) bool {
		if len(key) > ringKeySize {
			known[string(value[idLength:])] = true
			free[key[1] == 1]--
		}
		return true
	})

	var fitting []*pb.RevokedToken
	for _, token := range slices.Backward(listed) {
		if !known[string(token.Hash)] && free[token.Supplied] > 0 {
			known[string(token.Hash)] = true
			free[token.Supplied]--
			fitting = append(fitting, token)
		}
	}

	for _, token := range slices.Backward(fitting) {
		t.remember(token.Id, &pb.Token{Hash: token.Hash, Supplied: token.Supplied}, asRevoked)
	}
}
