package fsm

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// These reads tell a node whether it can and must erase old text of links. Package erasure records when links changed.

// ErasurePeriods returns when links were deleted or edited, oldest first. The caller must not modify the result.
func (m *Machine) ErasurePeriods() []*pb.ErasurePeriod { return m.erasure.Periods() }

// EntryTime returns when the leader wrote an encoded log entry, in Unix milliseconds.
func EntryTime(entry []byte) int64 { return codec.EntryTime(entry) }

// AnswersHoldLinks reports whether an answer that was stored for retries before a time still has a copy of a link.
func (m *Machine) AnswersHoldLinks(before time.Time) (bool, error) {
	return dedup.HoldsLinks(m.db, before.UnixMilli())
}

// ShowsChangedLinks reports whether the state shows that a link was ever deleted or edited, or that a restore was
// attempted. It reads all links if it finds no such sign.
func (m *Machine) ShowsChangedLinks(ctx context.Context) (shows bool, err error) {
	if jobs, _ := m.RestoreJobs(); len(jobs) > 0 {
		return true, nil
	}

	var rowErr error
	link := &pb.Link{}
	markers := []byte(schema.DomainRowPrefix) // they follow all links, and look like deleted ones
	err = m.db.Scan(store.Links, nil, markers, func(_, value []byte) bool {
		rowErr = cmp.Or(ctx.Err(), proto.Unmarshal(value, link))
		shows = link.DeletedAt != 0 || link.UpdatedAt != 0
		return !shows && rowErr == nil
	})
	return shows, cmp.Or(err, rowErr)
}
