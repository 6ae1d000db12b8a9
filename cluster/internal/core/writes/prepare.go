package writes

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// prepare turns the commands of a call into those for the log. It refuses commands that are not
// admissible, adds what only the leader knows to the others, and removes their access tokens,
// which the log does not need. policy decides whether a link gets a key although its URL may have
// a link already. The caller must call repayLoans on the result.
func (l *Leader) prepare(ctx context.Context, commands []*pb.Command, policy keyPolicy, wait issuer.WaitMode) *prepared {
	commands = l.resolveKeyspaces(commands)
	p := &prepared{original: commands, commands: commands}

	var needKeys []int // the indexes of the new links that get a generated key
	for i, cmd := range commands {
		link := cmd.GetCreateLink()
		size := proto.Size(cmd)
		// A command that is slow to apply counts as a large one, so that fewer share its entry.
		p.bytes += max(size, l.Machine.Work(cmd)*workBytes)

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

		// Only the leader knows which keys are in the buffers. And only it knows the jump number, a
		// random number of its term that decides how far leases and batches of codes jump.
		switch {
		case cmd.GetLease() != nil && l.Issuer.Jump() != 0:
			p.addLeaseJump(i, l.Issuer.Jump())
		case cmd.GetTakeCodes() != nil:
			p.addCodeJump(i, l.Issuer.Jump())
		case !l.usesKey(link):
			p.dropToken(i)
		case link.TakenKey != "":
			l.prepareTakenKey(p, i)
		case l.Machine.IsRetired(link.Keyspace):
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

// resolveKeyspaces returns the commands, in which each new link names the key space of its
// domain. It replaces a command by a copy if that changes it. The leader decides the key space,
// because a front end may not have applied the last change of the domain yet.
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
