package fsm

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A restore brings back the domains of the backup. Those that only this cluster has stay, without links, even
// beyond MaxDomains. Otherwise their hosts would start to serve the links of the default domain, and their tokens
// and webhooks would be valid for the next user of the name.

// mergeDomains is the step for a restore without a job.
func (r *restoration) mergeDomains() error {
	rows := map[string]*pb.Domain{}
	for r.row.table == store.Domains {
		row := &pb.Domain{}
		if err := errors.Join(proto.Unmarshal(r.row.value, row), r.advance()); err != nil {
			return err
		}
		rows[row.Name] = row
	}
	return r.putDomains(rows)
}

// mergeDomains is the step for a job, whose draft has the rows of the backup.
func (s *switchover) mergeDomains() (err error) {
	rows := map[string]*pb.Domain{}
	s.draft.rows.Scan(store.Domains, nil, nil, func(name, value []byte) bool {
		row := &pb.Domain{}
		rows[string(name)], err = row, proto.Unmarshal(value, row)
		return err == nil
	})
	return errors.Join(err, s.draft.rows.Err(), s.r.putDomains(rows))
}

func (r *restoration) putDomains(rows map[string]*pb.Domain) error {
	var err error
	r.now.rows.Scan(store.Domains, nil, nil, func(name, value []byte) bool {
		if own := (&pb.Domain{}); rows[string(name)] == nil && string(name) != DefaultDomain {
			err = proto.Unmarshal(value, own)
			own.Links, rows[string(name)] = 0, own
		}
		return err == nil
	})
	if err = errors.Join(err, r.now.rows.Err()); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		if err := r.putRow(store.Domains, []byte(name), rows[name]); err != nil {
			return err
		}
	}
	return nil
}

// domainCheck compares the domains of a backup with its links, which come first.
type domainCheck struct {
	links map[string]uint64 // by domain, until its row is found
	total uint64
	rows  int
}

func (c *domainCheck) link(id []byte) {
	if id[0] != schema.DomainMark[0] {
		return
	}
	if c.links == nil {
		c.links = map[string]uint64{}
	}
	if domain, _ := SplitID(string(id)); domain != "" {
		c.links[domain]++
		c.total++
	}
}

func (c *domainCheck) row(name, value []byte) error {
	row := &pb.Domain{}
	if err := proto.Unmarshal(value, row); err != nil {
		return err
	}
	switch c.rows++; {
	case row.Name != string(name) || !schema.IsValidDomain(row):
		return errors.New("an invalid domain")
	case row.Links != c.links[row.Name] || row.Name == DefaultDomain && row.Links > 0:
		return fmt.Errorf("%d links, the row says %d", c.links[row.Name], row.Links)
	}
	delete(c.links, row.Name)
	return nil
}

func (c *domainCheck) end(h *pb.BackupHeader) error {
	if h.Version < cmdset.Domains && c.rows > 0 || h.Version >= cmdset.Domains && (len(c.links) > 0 || c.total != h.DomainLinks) {
		return fmt.Errorf("%w: %s does not match its links or its header", ErrBackup, store.Domains)
	}
	return nil
}
