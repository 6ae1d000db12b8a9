package restore

import (
	"bytes"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// followLink replaces what a changed link has contributed to the draft.
func (e *edit) followLink(t store.Table, key []byte) {
	if value, ok := e.before.Get(t, key); ok {
		e.removeLink(key, value)
	}
	if value, ok := e.now.rows.Get(t, key); ok {
		e.addLink(key, value)
	}
}

// addLink merges a current row of links. A link that only this cluster has leaves a tombstone. A link that
// the backup has too keeps its count toward the visit limit.
func (e *edit) addLink(key, value []byte) {
	lost, backed, isUndeleted := e.compareLink(key, value)
	if lost != nil {
		e.lost++
	}
	if isUndeleted {
		e.undeleted++
	}

	switch {
	case backed:
		e.keepVisits(key, value)
	case lost != nil:
		e.put(store.Links, key, e.now.tombstone(lost))
	default:
		e.rows.Put(store.Links, key, value)
	}
}

// removeLink undoes addLink.
func (e *edit) removeLink(key, value []byte) {
	lost, backed, isUndeleted := e.compareLink(key, value)
	if lost != nil {
		e.lost--
	}
	if isUndeleted {
		e.undeleted--
	}

	if backed {
		e.dropKeptVisits(key, value)
	} else {
		e.rows.Delete(store.Links, key)
	}
}

// compareLink looks up a current row of links in the backup. It returns the link if the restore
// removes it. isUndeleted is set if the row is a tombstone, and the restore brings its link back.
func (e *edit) compareLink(key, value []byte) (lost *pb.Link, backed, isUndeleted bool) {
	theirs, backed := e.base.Get(store.Links, key)
	switch {
	case backed && bytes.Equal(theirs, value):
		return nil, true, false
	case backed && e.liveLink(theirs) != nil:
		return nil, true, e.liveLink(value) == nil
	}
	return e.liveLink(value), backed, false
}

// liveLink decodes a row of links. It returns nil for a tombstone.
func (e *edit) liveLink(value []byte) *pb.Link {
	link := &pb.Link{}
	e.note(proto.Unmarshal(value, link))
	if link.DeletedAt != 0 {
		return nil
	}
	return link
}

// fillOwners writes the number of links of each owner in the backup.
func (f *filler) fillOwners(t store.Table) error {
	owners := f.backup.Owners()
	for _, owner := range slices.Sorted(maps.Keys(owners)) {
		if owner != "" {
			if err := f.putRow(t, []byte(owner), &pb.Owner{Links: owners[owner]}); err != nil {
				return err
			}
		}
	}
	return nil
}

// fillDomains writes the domains of the backup.
func (f *filler) fillDomains(t store.Table) error {
	return f.eachBackupRow(t, func(name, value []byte) error {
		f.undone.domains[string(name)] = true
		row := &pb.Domain{}
		if err := proto.Unmarshal(value, row); err != nil {
			return err
		}
		return f.putRow(t, name, row)
	})
}

// finishDomains keeps the domains that this cluster has and the backup lacks, even if the total then exceeds
// domains.Max. Such a domain has no links after the restore.
//
// Deleting the domain would do harm in two ways. Its host name would start to serve the links of the default
// domain. And if an admin later added a domain of the same name, the old domain's tokens and webhooks would apply
// to the new domain.
func (e *edit) finishDomains(t store.Table) {
	e.now.rows.Scan(t, nil, nil, func(name, value []byte) bool {
		if !e.undone.domains[string(name)] && string(name) != schema.DefaultDomain {
			row := &pb.Domain{}
			e.note(proto.Unmarshal(value, row))
			row.Links = 0
			e.put(t, name, row)
		}
		return e.ok()
	})
}

// finishHosts writes the hosts that the cluster remembers after the restore.
func (e *edit) finishHosts(t store.Table) {
	hosts, err := domains.RestoredHosts(e.now.rows, e.backup.Header.Hosts)
	e.note(err)
	if hosts != nil {
		e.put(t, schema.HostsKey, hosts)
	}
}
