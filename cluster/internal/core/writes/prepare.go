package writes

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// prepare gets a client's commands ready for the log. It marks as refused those that must not go into the
// log. In the others, it fills in what only the leader knows, such as keys for new links, and removes the
// access tokens, which the log does not need.
//
// The keys for new links are borrowed from the leader's buffers. Once the commands are answered, the caller
// must call repayLoans on the result, which puts back the keys that were not used.
func (l *Leader) prepare(ctx context.Context, commands []*pb.Command, policy keyPolicy, wait issuer.WaitMode) *prepared {
	commands = l.resolveKeyspaces(commands)
	p := &prepared{original: commands, commands: commands}
	work := l.Machine.WorkOfEach(commands)

	var needKeys []int // the indexes of the new links that get a generated key
	for i, cmd := range commands {
		link := cmd.GetCreateLink()
		size := proto.Size(cmd)
		// A command that is slow to apply counts as a large one, so that fewer share its entry.
		p.bytes += max(size, work[i]*workBytes)

		// A client may ask for an existing link with the same URL instead of a new one. The state
		// machine then searches for it, which is slow too.
		searches := l.searchesURL(link, policy)
		if searches {
			p.bytes += fsm.SearchWork * workBytes
		}

		if err := l.admit(cmd, size); err != nil {
			p.refuse(i, propose.Answer{Err: err})
			continue
		}

		// Only the leader knows which keys are in the buffers. And only the leader knows its jump number,
		// which makes a key space skip some keys after an election (see issuer.Issuer.DrawJump).
		switch {
		case cmd.GetLease() != nil && l.Issuer.Jump() != 0:
			p.addLeaseJump(i, l.Issuer.Jump())
		case cmd.GetTakeCodes() != nil:
			p.addCodeJump(i, l.Issuer.Jump())
		case !l.usesKey(link):
			p.dropToken(i)
		case link.TakenKey != "":
			l.prepareTakenKey(p, i)
		case l.Machine.CheckIssuing(issuer.SpaceName(link.Keyspace)) != nil:
			// The state machine refuses it, unless it is a retry or finds an existing link.
			p.dropToken(i)
		case searches && policy == keyUnlessURLExists:
			// The search will probably find an existing link, so this one gets no key yet.
			p.dropToken(i)
		default:
			needKeys = append(needKeys, i)
		}
	}

	l.addGeneratedKeys(ctx, p, needKeys, wait)
	return p
}

// resolveKeyspaces chooses the key space for each new link that needs a generated key but names no key space.
// Such a link gets the key space that is configured for its domain. The leader makes this choice, because a
// follower may not have applied the latest change to the domain yet.
//
// The result lists all the commands. Those that changed are copies.
func (l *Leader) resolveKeyspaces(commands []*pb.Command) []*pb.Command {
	resolved := prepared{original: commands, commands: commands}
	for i, cmd := range commands {
		op := cmd.GetCreateLink()
		space := l.Machine.KeyspaceOfNew(op)
		// For a command that creates no link, op is nil and both names are "".
		if space == op.GetKeyspace() {
			continue
		}

		link := &keyedLink{}
		link.copyFrom(cmd)
		link.create.Keyspace = space
		link.command.Token = cmd.Token
		resolved.replace(i, &link.command)
	}
	return resolved.commands
}
