package refmodel

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// lastRole returns the role with the highest number.
func (m *Model) lastRole() pb.Role {
	if m.since(22) {
		return pb.Role_MONITOR
	}
	if m.since(11) {
		return pb.Role_EDITOR
	}
	return pb.Role_ADMIN
}

// countLike counts the sessions if op creates one, and else the other tokens. Both have the
// same limit.
func countLike(tokens map[string]*pb.Token, op *pb.CreateToken) (n int) {
	for _, t := range tokens {
		if (t.Person == "") == (op.Person == "") {
			n++
		}
	}
	return n
}

// endSessions leaves a person the nine newest sessions.
func endSessions(tokens map[string]*pb.Token, name string) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(tokens)), func(id string) bool {
		return tokens[id].Person == "" || tokens[id].Name != name
	})
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(tokens[a].CreatedAt, tokens[b].CreatedAt) })
	for _, id := range ids[:max(0, len(ids)-9)] {
		delete(tokens, id)
	}
}

// attribute sets the owner of a changed link, and who has created and changed it.
func (m *Model) attribute(link *pb.Link, op *pb.UpdateLink) {
	if !m.since(11) {
		return
	}

	link.UpdatedBy = op.By
	if op.Owner == nil || *op.Owner == link.Owner {
		return
	}
	if link.Creator == nil {
		link.Creator = new(link.Owner)
	}

	link.Owner = *op.Owner
	if link.Owner == *link.Creator {
		link.Creator = nil
	}
}
