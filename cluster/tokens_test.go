package cluster

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Whose command it was, the log does not say: older releases know no such field.
func TestTheLogHoldsNoTokens(t *testing.T) {
	n := alone(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	token, err := n.CreateToken(ctx, &pb.CreateToken{Role: pb.Role_WRITE})
	if err != nil {
		t.Fatal(err)
	}
	link := &pb.Link{Url: "http://example.com/"}
	if o := n.CreateLinks(ctx, []CreateRequest{{Create: &pb.CreateLink{Link: link, FindIfExists: true}}})[0]; o.Err != nil {
		t.Fatal(o.Err)
	}
	given := []*pb.Command{
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link}}},
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link, Alias: "alias"}}},
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link, FindIfExists: true}}},
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link, TakenKey: "abcdefghij"}}},
		{Op: &pb.Command_DeleteLink{DeleteLink: &pb.DeleteLink{Key: "alias"}}},
	}
	n.writes.Write(WithToken(ctx, token.Text), given) // adds the token and request ids
	leader, proposed := *n.leaderWrites, &recordingProposer{Submitter: n.proposer}
	leader.Proposer = proposed
	leader.Propose(ctx, given)
	for _, cmd := range given {
		i := slices.IndexFunc(proposed.commands, func(p *pb.Command) bool { return p.Request == cmd.Request })
		if cmd.Token != token.ID || i < 0 || proposed.commands[i].Token != "" {
			t.Errorf(`%v became one of %v; want cmd.Token = %q, i >= 0 and proposed.commands[i].Token = ""`,
				cmd, proposed.commands, token.ID)
		}
	}
}

// recordingProposer records the commands that go into the log.
type recordingProposer struct {
	propose.Submitter
	commands []*pb.Command
}

func (r *recordingProposer) Submit(ctx context.Context, commands []*pb.Command, bytes int) []propose.Answer {
	r.commands = append(r.commands, commands...)
	return r.Submitter.Submit(ctx, commands, bytes)
}
