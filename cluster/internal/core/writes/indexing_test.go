package writes

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestP16_RequestsLeaveALargeURLIndexToTheLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs many links")
	}

	find := func(alias string) *pb.Command {
		cmd := create("")
		cmd.GetCreateLink().FindIfExists = true
		cmd.GetCreateLink().Alias = alias
		return cmd
	}

	withNode(t, func(t *testing.T, n *node) {
		for batch := range fewLinks / 1000 {
			links := make([]*pb.Command, 1000)
			for i := range links {
				links[i] = find(fmt.Sprint("link-", batch, "-", i))
			}
			n.log.Must(links...)
		}

		// The first request starts the index. The next one stays out of the log.
		_, err := n.WriteOne(t.Context(), find(""))
		check.ErrorIs(t, err, fsm.ErrURLsNotIndexed)
		synctest.Wait() // the key buffer also writes to the log
		applied := n.log.Machine.Applied()
		_, err = n.WriteOne(t.Context(), find(""))
		check.ErrorIs(t, err, fsm.ErrURLsNotIndexed)
		check.Equal(t, n.log.Machine.Applied(), applied)

		// The rest of a batch is written.
		answers := n.Write(t.Context(), []*pb.Command{find("first-alias"), find(""), find("second-alias")})
		check.Equal(t, answers[0].Result.Key, "first-alias")
		check.Equal(t, answers[1].Result.Code, pb.Code_URLS_NOT_INDEXED)
		check.Equal(t, answers[2].Result.Key, "second-alias")

		for n.isIndexingManyURLs() {
			index := check.Must(n.log.Machine.IncompleteIndexes())[0]
			n.log.Must(&pb.Command{Op: &pb.Command_BuildIndex{BuildIndex: &pb.BuildIndex{Index: index}}})
		}
		check.True(t, check.Must(n.WriteOne(t.Context(), find(""))).Found, "the link is found")
	})
}
