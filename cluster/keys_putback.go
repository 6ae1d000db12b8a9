package cluster

import (
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// putBack returns the keys that were not used, according to the answers.
func (p *prepared) putBack(answers []propose.Answer) {
	for _, l := range p.loans {
		var back []keybuf.Grant
		for i, cmd := range p.commands {
			op := cmd.GetCreateLink()
			if cmd == p.given[i] || op.GetGenerated() == nil || issuer.SpaceName(op.Keyspace) != l.Keyspace {
				continue
			}
			if !keyUnused(answers[i], op.Generated.Key) {
				if answers[i].Err != nil {
					l.Unsure++
				}
				continue
			}
			key := op.Generated
			if last := len(back) - 1; last >= 0 && back[last].Lease == key.Lease && back[last].From+back[last].Count == key.Position {
				back[last].Count++
				back[last].Keys = append(back[last].Keys, key.Key...)
			} else {
				back = append(back, keybuf.Grant{Space: l.Grants[0].Space, Lease: key.Lease, From: key.Position, Count: 1, Keys: []byte(key.Key)})
			}
		}
		l.Repay(back)
	}
}

// keyUnused reports whether the key of a new link was certainly not used: the command was not proposed,
// found another link, or was refused before the key mattered.
func keyUnused(a propose.Answer, key string) bool {
	if a.Err != nil {
		return !errors.Is(a.Err, fsm.ErrOutcomeUnknown)
	}
	switch a.Result.Code {
	case pb.Code_OK:
		_, linked := fsm.SplitID(a.Result.Key)
		return linked != "" && linked != key
	case pb.Code_TOO_MANY_LINKS, pb.Code_LINK_TIMES, pb.Code_IDEMPOTENCY_MISMATCH, pb.Code_TOO_MANY_RECORDS,
		pb.Code_DOMAIN_NOT_FOUND, pb.Code_URLS_NOT_INDEXED:
		return true
	}
	return false
}
