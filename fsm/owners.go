package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A link created with a token belongs to the token's name, so a token can be replaced by a new one of the
// same name. Only its owner and admins may change or delete the link. Links and receipts created without a
// token may be used by everyone.

// mayChange refuses a change by someone other than the owner.
func mayChange(owner, as string) *pb.Result {
	if as != "" && owner != "" && owner != as {
		return refusal.New(pb.Code_NOT_OWNER, "it belongs to %s", owner)
	}
	return nil
}

func (m *Machine) loadOwners() error {
	m.owners, m.dirtyOwners = map[string]uint64{}, nil
	return schema.ScanRows(m.db, store.Owners, func(name []byte, row *pb.Owner) error {
		m.owners[string(name)] = row.Links
		return nil
	})
}

// countLinks adds links to the number of links of an owner.
func (m *Machine) countLinks(owner string, links int) {
	if owner != "" {
		m.owners[owner] += uint64(links)
		m.dirtyOwners = append(m.dirtyOwners, owner)
	}
}

func (m *Machine) writeOwners() {
	for i, owner := range m.dirtyOwners {
		if i > 0 && owner == m.dirtyOwners[i-1] {
			continue // usually, one owner creates many links in a row
		}
		if links := m.owners[owner]; links > 0 {
			m.tx.Put(store.Owners, []byte(owner), &pb.Owner{Links: links})
		} else {
			m.tx.Batch.Delete(store.Owners, []byte(owner))
			delete(m.owners, owner)
		}
	}
	m.dirtyOwners = m.dirtyOwners[:0]
}
