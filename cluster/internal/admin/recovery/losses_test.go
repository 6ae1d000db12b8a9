package recovery

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The creation of "orders" is lost. A script creates it again before the last lease.
func TestTheLossesCountEachUsedKeyOfALostKeySpaceOnce(t *testing.T) {
	found := losses{positions: map[string]uint64{}}
	add := func(index, firstAttempt uint64, code pb.Code, c *pb.Command) {
		found.addEntry(index, &pb.Entry{BehindGap: true, Commands: []*pb.Command{c}}, []*pb.Result{{Index: firstAttempt, Code: code}})
	}
	lease := func(isRetried bool) *pb.Command {
		return &pb.Command{Op: &pb.Command_Lease{Lease: &pb.Lease{Keyspace: "orders", Count: 1000, Retried: isRetried}}}
	}
	exclusion := &pb.ExcludeKeys{Keyspace: "orders", Keys: []string{"123456", "654321"}}

	add(1, 1, pb.Code_KEYSPACE_NOT_FOUND, lease(true))
	add(2, 1, pb.Code_KEYSPACE_NOT_FOUND, lease(false))
	add(3, 3, pb.Code_KEYSPACE_NOT_FOUND, &pb.Command{Op: &pb.Command_ExcludeKeys{ExcludeKeys: exclusion}})
	add(4, 4, pb.Code_OK, lease(false))

	check.Equal(t, len(found.lines()), 1)
	check.Contains(t, found.lines()[0], `"orders", which has used about 2,002 keys`)
}

func TestTheLossesNameTheLinksThatAreNotCreated(t *testing.T) {
	link := &pb.CreateLink{Generated: &pb.GeneratedKey{Key: "aB3xYz"}, Link: &pb.Link{Url: "https://go.dev/"}}
	for name, c := range map[string]struct {
		result *pb.Result
		want   int
	}{
		"created":           {&pb.Result{}, 0},
		"repeated":          {&pb.Result{Code: pb.Code_GENERATED_KEY_BOUND}, 0},
		"refused":           {&pb.Result{Code: pb.Code_DOMAIN_NOT_FOUND}, 1},
		"equal to an older": {&pb.Result{Found: true, Key: "golang"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var found losses
			found.addLink(link, c.result)
			check.Equal(t, len(found.links), c.want)
		})
	}
}

func TestTheLossesNameAPauseThatIsRefused(t *testing.T) {
	pause := &pb.Command{Op: &pb.Command_UpdateTake{UpdateTake: &pb.UpdateTake{Keyspace: "gifts", Take: 17}}}
	var found losses
	found.addEntry(5, &pb.Entry{BehindGap: true, Commands: []*pb.Command{pause}}, []*pb.Result{{Index: 5, Code: pb.Code_LINK_TIMES}})

	check.Contains(t, found.lines()[0], `start or expiry of batch 17 in "gifts"`)
}
