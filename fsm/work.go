package fsm

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/linktable"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Work estimates how long a command takes to apply in a large state. The unit is the time to create one link, about
// 40 us in a state with ten million links. For example, a log entry whose commands add up to 1,024 units takes at
// most about 50 ms, during which the next entry has to wait; see BenchmarkLargestEntries.
func Work(cmd *pb.Command) int {
	switch op := cmd.Op.(type) {
	case *pb.Command_RecordVisits, *pb.Command_FoldVisits:
		return elementsOf(cmd.GetRecordVisits().GetLinks())/100 + Work(likeAddVisits(cmd))
	case *pb.Command_CreateLink:
		return 1 + len(op.CreateLink.GetLink().GetTags())/8 + int(min(op.CreateLink.GetHistory().GetTotalVisits(), 1))
	case *pb.Command_UpdateLink, *pb.Command_DeleteLink: // assumes 16 tags
		return 3
	case *pb.Command_AddVisits: // assumes links with much traffic
		return 1 + 6*len(op.AddVisits.GetLinks()) + len(op.AddVisits.GetMissed())
	case *pb.Command_DeleteVisits: // assumes all indexes, or many domains
		return 50
	case *pb.Command_ReturnKeys: // assumes that no two keys are adjacent
		return 1 + len(op.ReturnKeys.GetKeys())/3
	case *pb.Command_Lease: // assumes keys that were returned one by one
		return 1 + int(min(op.Lease.GetCount(), keytable.MaxLeaseRuns))/2
	case *pb.Command_TakeCodes: // assumes a blocklist
		return 2 + int(min(op.TakeCodes.GetCount(), MaxTake))/100
	case *pb.Command_ExcludeKeys:
		return 1 + len(op.ExcludeKeys.GetKeys())/10
	case *pb.Command_Release:
		if op.Release.GetTerm() != 0 { // each position needs a lookup of its link
			var count uint64
			for _, g := range op.Release.GetGrants() {
				count = min(count+g.GetCount(), MaxLate)
			}
			return 1 + int(count)/40
		}
	case *pb.Command_ExpireRecords:
		return 1 + int(min(op.ExpireRecords.GetLimit(), dedup.MaxExpire))/8
	case *pb.Command_ExpireLinks:
		return 1 + 3*int(min(op.ExpireLinks.GetLimit(), linktable.MaxExpire))
	case *pb.Command_BuildIndex:
		return lists.BuildStep / 8
	case *pb.Command_ChangeCertificates: // copies a map of all certificates
		return 10
	case *pb.Command_DeleteDomain: // looks at every token
		return 10
	case *pb.Command_RememberHost, *pb.Command_ForgetHost: // rewrites all remembered hosts
		return 10
	case *pb.Command_CreateToken:
		if op.CreateToken.GetSupplied() { // also looks at every ended token
			return 100
		}
		if op.CreateToken.GetPerson() != "" { // looks at every token
			return 10
		}
	case *pb.Command_CreateKeyspace:
		return 100
	}
	return 1
}

// Work is like the function [Work], but includes the updates of the list indexes and webhooks
// that the cluster has. Any goroutine may call it.
func (m *Machine) Work(cmd *pb.Command) int { return m.work(m.db, cmd) }

// WorkOfEach returns the [Machine.Work] of each command. A bulk action changes neighboring links, whose visits one
// reader looks up several times faster than a new iterator for each link.
func (m *Machine) WorkOfEach(commands []*pb.Command) []int {
	var rows schema.Getter = m.db
	if len(commands) > 1 && timelineOf(commands[0]) != "" {
		if r, err := m.db.Reader(); err == nil { // applying the commands reports a closed store
			defer r.Close()
			rows = r
		}
	}

	work := make([]int, len(commands))
	for i, cmd := range commands {
		work[i] = m.work(rows, cmd)
	}
	return work
}

func (m *Machine) work(rows schema.Getter, cmd *pb.Command) int {
	if op := cmd.GetExpireLinks(); op != nil {
		deletion := &pb.Command{Op: &pb.Command_DeleteLink{DeleteLink: &pb.DeleteLink{}}}
		return 1 + m.Work(deletion)*int(min(op.Limit, linktable.MaxExpire))
	}

	like := likeAddVisits(cmd)
	work := Work(cmd) + (m.webhooks.Work(like)+m.indexes.Work(like))/8
	if key := timelineOf(cmd); key != "" {
		work += visittable.MoveWork(rows, key)
	}
	return work
}

// timelineOf returns the link whose timeline a command moves into or out of sums, or "".
func timelineOf(cmd *pb.Command) (key string) {
	if op := cmd.GetUpdateLink(); op.GetSetTags() {
		return op.Key
	}
	return cmp.Or(cmd.GetDeleteLink().GetKey(), cmd.GetDeleteVisits().GetKey())
}

// SearchWork is the additional work of searching for a link by its URL, if a hundred other
// links have the URL and none of them is equivalent.
const SearchWork = 10
