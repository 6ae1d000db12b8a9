package sim

import (
	"net/http"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// excluder is an admin who excludes keys. Random ones would never be issued anyway, so it computes those that are next.
// Package oracle judges who receives them (P1).
type excluder struct {
	client
	spaces []string // "" is the default one

	mayBeRevoked map[string]bool // the codes that any request has asked to revoke
}

// reach is the number of next keys among which the excluder chooses.
const reach = 30

// work takes a key, excludes some that follow it, and takes those that follow. Each step may use another node, so a
// deposed leader may be asked for keys that its successor has excluded.
func (e *excluder) work() {
	space, first := e.spaces[e.random.IntN(len(e.spaces))], e.home
	take := e.takeFrom(space, 1+e.random.IntN(3), false)
	if take.Outcome != oracle.OK {
		return
	}

	direct := e.random.IntN(2) == 0
	keys := e.unleased(space, reach)
	if !direct {
		keys = e.following(space, take.GotKeys[len(take.GotKeys)-1])
	}
	keys = slices.DeleteFunc(keys, func(string) bool { return e.random.IntN(3) > 0 })
	if e.random.IntN(2) == 0 || len(keys) == 0 {
		keys = append(keys, take.GotKeys[0])
	}
	keys = append(keys, e.older(space)...)
	if space == tracking {
		keys = append(keys, "t_anunnumberedkey00000")
	}

	if e.exclude(space, keys) && first.isUp() && !first.draining.Load() {
		e.home = first
		e.takeFrom(space, reach, direct)
	}
}

// exclude excludes keys through any node, and reports whether that was acknowledged.
func (e *excluder) exclude(space string, keys []string) bool {
	e.move()
	if e.home == nil {
		return false
	}

	e.number++
	op := oracle.Op{
		Kind:         oracle.Exclude,
		Keyspace:     space,
		Standalone:   space != "",
		Keys:         keys,
		Idempotency:  e.idempotency(2),
		RevokeIssued: space == campaign && e.random.IntN(2) == 0,
		DryRun:       e.random.IntN(6) == 0,
	}
	revokes := op.RevokeIssued && !op.DryRun
	if revokes {
		for _, code := range keys {
			e.mayBeRevoked[code] = true
		}
	}

	recoveries := e.w.recoveries.Load()
	if e.do(op).Outcome != oracle.OK {
		return false
	}

	if space == campaign {
		e.verify(keys[len(keys)-1], revokes, recoveries)
	}
	return true
}

// verify sees that a code is revoked only if a request has said so (P11). If the last one has, the code must not be
// valid, unless there has been another recovery, which may have lost that.
func (e *excluder) verify(code string, isRevoked bool, recoveries int32) {
	e.move()
	if e.home == nil {
		return
	}

	body := wire.Object("keyspace", campaign, "code", code)
	a := e.w.send(e.home, wire.Request{
		Method:  http.MethodPost,
		Path:    "/v1/codes/verify",
		Body:    body,
		Timeout: patience,
	})
	var got struct{ State string }
	a.Decode(&got) // a problem has no state
	if got.State == "revoked" && !e.mayBeRevoked[code] {
		e.w.violate("excluded keys", "the code %s is revoked although no exclusion said so, says %s", code, e.home.name)
	}
	if got.State == "valid" && isRevoked && e.w.recoveries.Load() == recoveries {
		e.w.violate("excluded keys", "the code %s is valid after its exclusion, says %s", code, e.home.name)
	}
}

// older sometimes returns a key that the excluder took earlier, and may have excluded already.
func (e *excluder) older(space string) []string {
	take := e.taken[e.random.IntN(len(e.taken))]
	if take.Keyspace != space {
		return nil
	}
	return take.GotKeys[:1]
}

// following returns the keys that come after one in its key space. If that one came from a buffer, they are in it.
func (e *excluder) following(space, key string) []string {
	perm, _, pos, ok, _ := e.home.node.Machine().Locate(space, key)
	if !ok { // the node has not applied the lease yet
		return nil
	}
	return keysFrom(perm, pos+1, reach)
}

// unleased returns up to count keys with which the next lease of a key space begins, as far as the client's node knows.
func (c *client) unleased(space string, count uint64) []string {
	machine := c.home.node.Machine()
	perm, id, err := machine.Space(space)
	if err != nil {
		return nil
	}

	rows, err := machine.KeyRows(store.UnusedKeys, id, 0, 1)
	if err != nil || len(rows) == 0 {
		return nil
	}
	return keysFrom(perm, rows[0].From, count)
}

// keysFrom returns up to count keys from a position on.
func keysFrom(perm *keyspace.Permutation, from, count uint64) (keys []string) {
	for pos := from; pos < min(from+count, perm.Size()); pos++ {
		keys = append(keys, string(perm.AppendKey(nil, pos)))
	}
	return keys
}
