package writes

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// maxCommandBytes limits one command. It is more than any request of a front end needs, and
// less than the maximum size of a row in the store.
const maxCommandBytes = 8 << 20

// prepare checks the commands and adds the keys. A link that may already exist gets no key,
// because it probably needs none. If it turns out not to exist, it gets a key on the retry, for
// which again is set.
func (l *Leader) prepare(ctx context.Context, commands []*pb.Command, again bool, wait issuer.WaitMode) *prepared {
	commands = l.nameKeyspaces(commands)
	p := &prepared{original: commands, commands: commands}
	var keyless []int
	for i, cmd := range commands {
		size := proto.Size(cmd)
		p.bytes += max(size, l.Machine.Work(cmd)*workBytes)
		op := cmd.GetCreateLink()
		search := op.GetFindIfExists() && op.Alias+op.TakenKey == "" && (again || l.mayExist(op.Link.GetUrl()))
		if search {
			p.bytes += fsm.SearchWork * workBytes
		}

		switch {
		case cmd.Op == nil: // in the log, it would stop every node that does not know it
			p.refuse(i, propose.Answer{Err: fmt.Errorf("%w: the leader %s does not know this command; it runs an older version", failure.ErrRefused, l.Node)})
		case propose.CheckSupported(l.Machine, cmd) != nil: // the front end has checked this too, with a newer state
			p.refuse(i, propose.Answer{Err: propose.CheckSupported(l.Machine, cmd)})
		case cmd.Token != "" &&
			cmd.GetRevokeToken().GetId() != cmd.Token &&
			!l.Machine.HasToken(cmd.Token, l.Now().UnixMilli()):
			p.refuse(i, propose.Answer{Err: failure.ErrRevoked})
		case cmd.GetRecoverCluster() != nil: // only for a cluster that is stopped
			p.refuse(i, propose.Answer{Err: fmt.Errorf("%w: a recovery, while the cluster has a leader", failure.ErrRefused)})
		case size > maxCommandBytes:
			p.refuse(i, propose.Answer{Err: fmt.Errorf("%w: a command of %d bytes", failure.ErrRefused, size)})
		case cmd.GetLease() != nil && l.Issuer.Jump() != 0:
			p.addJump(i, l.Issuer.Jump())
		case cmd.GetTakeCodes() != nil:
			p.addCodeJump(i, l.Issuer.Jump())
		case op == nil || op.Alias != "" || op.Keyspace != "" && !l.Machine.HasLinks(op.Keyspace): // the log refuses such links
			p.dropToken(i)
		case op.TakenKey != "":
			held, blocked, knownTo, err := l.Issuer.Holds(op.Keyspace, op.TakenKey)
			if err != nil {
				p.refuse(i, propose.Answer{Err: err})
				continue
			}
			if blocked || held && cmd.Idempotency == nil {
				p.refuse(i, propose.Answer{Result: &pb.Result{Code: pb.Code_KEY_NOT_TAKEN, Detail: op.TakenKey}})
				continue
			}
			if held { // The log must remember the refusal, or a retry could get a key that was issued in between.
				knownTo = 0 // the log then refuses every key that was leased for the buffer in the term of the entry
			}
			p.addKey(i, &keyedLink{create: pb.CreateLink{TakenKey: op.TakenKey, BufferedTo: knownTo}})
		case search && !again:
			p.dropToken(i)
		default:
			keyless = append(keyless, i)
		}
	}

	// Borrow from the key spaces in a fixed order, so that calls cannot block each other.
	spaceAt := func(i int) string { return issuer.SpaceName(commands[i].GetCreateLink().Keyspace) }
	slices.SortStableFunc(keyless, func(a, b int) int { return cmp.Compare(spaceAt(a), spaceAt(b)) })
	for len(keyless) > 0 {
		space, count := spaceAt(keyless[0]), 1
		for count < len(keyless) && spaceAt(keyless[count]) == space {
			count++
		}
		l.addKeys(ctx, p, space, keyless[:count], wait)
		keyless = keyless[count:]
	}

	return p
}

// nameKeyspaces returns the commands, with a copy of each new link that gets the key space of
// its domain. The leader decides that, because a front end may not have applied the last change
// of the domain yet.
func (l *Leader) nameKeyspaces(commands []*pb.Command) []*pb.Command {
	named := prepared{original: commands, commands: commands}
	for i, cmd := range commands {
		op := cmd.GetCreateLink()
		if space := l.Machine.KeyspaceOfNew(op); space != op.GetKeyspace() {
			link := &keyedLink{}
			link.copyFrom(cmd)
			link.create.Keyspace, link.command.Token = space, cmd.Token
			named.replace(i, &link.command)
		}
	}
	return named.commands
}

// mayExist reports whether there may be a link with this URL. It ignores errors of the store, which
// show up elsewhere soon enough.
func (l *Leader) mayExist(url string) bool {
	found, err := l.Machine.HasURL(url)
	return err == nil && found
}

// addKeys adds keys to the links with these indexes, which are in the same key space. If fewer
// keys are left, it refuses the remaining links.
func (l *Leader) addKeys(ctx context.Context, p *prepared, space string, links []int, wait issuer.WaitMode) {
	loan := &keybuf.Loan{Keyspace: space}
	grants, err := l.Issuer.Lend(ctx, loan, len(links), wait)
	if loan.Active() {
		p.loans = append(p.loans, loan)
	}

	keyed := make([]keyedLink, len(links))
	for _, g := range grants {
		keys := string(g.Keys)
		length := len(keys) / int(g.Count)
		for ; g.Count > 0; g.From, g.Count = g.From+1, g.Count-1 {
			k := &keyed[0]
			k.key.Key = keys[:length]
			k.key.Position = g.From
			k.key.Lease = g.Lease
			k.create.Generated = &k.key
			p.addKey(links[0], k)
			links = links[1:]
			keyed = keyed[1:]
			keys = keys[length:]
		}
	}

	for _, i := range links {
		p.refuse(i, propose.Answer{Err: err})
	}
}
