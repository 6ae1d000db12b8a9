package cluster_test

import (
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Edits keep working during an upgrade, without their author. Sessions, editors and new owners wait.
func TestPeopleDuringAnUpgrade(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		ctx := t.Context()
		n := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.KnowCommands(cmdset.Editors - 1) }).Node("n1")
		n.CreateLinks(ctx, []cluster.CreateRequest{{Create: &pb.CreateLink{Alias: "abc", Link: &pb.Link{Url: "u", Owner: "ann"}}}})
		edit := &pb.UpdateLink{Key: "abc", By: "ann"}
		for _, o := range append(n.ChangeLinks(ctx, []cluster.LinkChange{{Update: edit}}), harness.Update(ctx, n, edit, nil)) {
			if o.Err != nil || o.Link.UpdatedBy != "" {
				t.Errorf("an edit: got %+v, want no Link.UpdatedBy and no error", o)
			}
		}
		_, session := n.CreateToken(ctx, &pb.CreateToken{
			Role:   pb.Role_READ,
			Name:   "ann",
			Person: "Ann",
			Ttl:    time.Hour.Milliseconds(),
		})
		_, editor := n.CreateToken(ctx, &pb.CreateToken{Role: pb.Role_EDITOR})
		for i, err := range []error{session, editor, harness.Update(ctx, n, &pb.UpdateLink{Key: "abc", Owner: new("bob")}, nil).Err} {
			if !errors.Is(err, cluster.ErrUpgrade) {
				t.Errorf("change %d: got %v, want ErrUpgrade", i, err)
			}
		}
	})
}
