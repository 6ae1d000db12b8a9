package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// maxCommandBytes limits one command. It is more than any request of a front end needs, and less than
// the maximum size of a row in the store.
const maxCommandBytes = 8 << 20

// prepared are the commands of a call as they go into the log: with a key for each new link that needs
// one, and without tokens.
type prepared struct {
	given    []*pb.Command // not modified, because an earlier attempt may still be sending them
	commands []*pb.Command
	bytes    int              // how much of a log entry they count for
	refused  []propose.Answer // of the commands that cannot be proposed; nil if all can
	loans    []*keybuf.Loan   // the added keys
}

const (
	// keyBytes is about how much longer a command gets with a key.
	keyBytes = 32
	// workBytes converts fsm.Work to bytes. A short command that is slow to apply counts as a large one,
	// because it delays later entries. An entry still has room for maxEntryCommands new links with keys.
	workBytes = propose.MaxEntryBytes/propose.MaxEntryCommands - keyBytes
)

// keyedLink is a command that creates a link, with its key, in one allocation.
type keyedLink struct {
	command pb.Command
	op      pb.Command_CreateLink
	create  pb.CreateLink
	key     pb.GeneratedKey
}

// replace replaces a command by a copy.
func (p *prepared) replace(i int, cmd *pb.Command) {
	if &p.commands[0] == &p.given[0] {
		p.commands = slices.Clone(p.given)
	}
	p.commands[i] = cmd
}

// addKey replaces a command by a copy with the key in l.create.
func (p *prepared) addKey(i int, l *keyedLink) {
	from := p.given[i]
	op := from.GetCreateLink()
	l.create.Keyspace, l.create.Link, l.create.Ttl, l.create.FindIfExists = op.Keyspace, op.Link, op.Ttl, op.FindIfExists
	l.create.Domain = op.Domain
	l.create.MaxLinks, l.create.Receipt = op.MaxLinks, op.Receipt
	l.op.CreateLink = &l.create
	l.command.Request, l.command.Idempotency, l.command.Op = from.Request, from.Idempotency, &l.op
	p.replace(i, &l.command)
	p.bytes += keyBytes
}

// dropToken removes the token, which the log does not need.
func (p *prepared) dropToken(i int) {
	if from := p.given[i]; from.Token != "" {
		p.replace(i, &pb.Command{Request: from.Request, Idempotency: from.Idempotency, Op: from.Op})
	}
}

func (p *prepared) refuse(i int, a propose.Answer) {
	if p.refused == nil {
		p.refused = make([]propose.Answer, len(p.given))
	}
	p.refused[i] = a
}

func (p *prepared) isRefused(i int) bool {
	return p.refused != nil && p.refused[i] != (propose.Answer{})
}

// accepted returns the commands that were not refused.
func (p *prepared) accepted() []*pb.Command {
	if p.refused == nil {
		return p.commands
	}
	var accepted []*pb.Command
	for i, cmd := range p.commands {
		if !p.isRefused(i) {
			accepted = append(accepted, cmd)
		}
	}
	return accepted
}

// answers returns the answers to all commands, given those to the accepted ones.
func (p *prepared) answers(accepted []propose.Answer) []propose.Answer {
	if p.refused == nil {
		return accepted
	}
	for i := range p.refused {
		if !p.isRefused(i) {
			p.refused[i], accepted = accepted[0], accepted[1:]
		}
	}
	return p.refused
}

// prepare checks the commands and adds the keys. A link that may already exist gets no key, which
// would then be lost. If it turns out not to exist, it gets a key when the command is repeated (again).
func (n *Node) prepare(ctx context.Context, commands []*pb.Command, again bool) *prepared {
	p := &prepared{given: commands, commands: commands}
	var keyless []int
	for i, cmd := range commands {
		size := proto.Size(cmd)
		p.bytes += max(size, n.machine.Work(cmd)*workBytes)
		op := cmd.GetCreateLink()
		search := op.GetFindIfExists() && op.Alias+op.TakenKey == "" && (again || n.mayExist(op.Link.GetUrl()))
		if search {
			p.bytes += fsm.SearchWork * workBytes
		}
		switch {
		case cmd.Op == nil: // in the log, it would stop every node that does not know it
			p.refuse(i, propose.Answer{Err: fmt.Errorf("%w: the leader %s does not know this command; it runs an older version", ErrRefused, n.cfg.NodeID)})
		case propose.CheckSupported(n.machine, cmd) != nil: // the front end has checked this too, with a newer state
			p.refuse(i, propose.Answer{Err: propose.CheckSupported(n.machine, cmd)})
		case cmd.Token != "" && cmd.GetRevokeToken().GetId() != cmd.Token && !n.machine.HasToken(cmd.Token, n.cfg.Now().UnixMilli()):
			p.refuse(i, propose.Answer{Err: ErrRevoked})
		case cmd.GetRecoverCluster() != nil: // see recover.go: it has no place in a cluster that runs
			p.refuse(i, propose.Answer{Err: fmt.Errorf("%w: a recovery, while the cluster has a leader", ErrRefused)})
		case size > maxCommandBytes:
			p.refuse(i, propose.Answer{Err: fmt.Errorf("%w: a command of %d bytes", ErrRefused, size)})
		case cmd.GetLease() != nil && n.keys.Jump() != 0:
			p.addJump(i, n.keys.Jump())
		case op == nil || op.Alias != "":
			p.dropToken(i)
		case op.TakenKey != "":
			held, blocked, settledTo, err := n.keys.Holds(op.Keyspace, op.TakenKey)
			if err != nil {
				p.refuse(i, propose.Answer{Err: err})
				continue
			}
			if blocked || held && cmd.Idempotency == nil {
				p.refuse(i, propose.Answer{Result: &pb.Result{Code: pb.Code_KEY_NOT_TAKEN, Detail: op.TakenKey}})
				continue
			}
			if held { // The log must remember the refusal, or a repeat could get a key that was issued in between.
				settledTo = 0 // it then refuses every key that was leased for the buffer in the term of the entry
			}
			p.addKey(i, &keyedLink{create: pb.CreateLink{TakenKey: op.TakenKey, BufferedTo: settledTo}})
		case search && !again:
			p.dropToken(i)
		default:
			keyless = append(keyless, i)
		}
	}
	// Always in the same order of key spaces, so that calls cannot block each other.
	spaceAt := func(i int) string { return issuer.SpaceName(commands[i].GetCreateLink().Keyspace) }
	slices.SortStableFunc(keyless, func(a, b int) int { return cmp.Compare(spaceAt(a), spaceAt(b)) })
	for len(keyless) > 0 {
		space, count := spaceAt(keyless[0]), 1
		for count < len(keyless) && spaceAt(keyless[count]) == space {
			count++
		}
		n.addKeys(ctx, p, space, keyless[:count])
		keyless = keyless[count:]
	}
	return p
}

// mayExist reports whether there may be a link with this URL. It ignores errors of the store, which
// show up elsewhere soon enough.
func (n *Node) mayExist(url string) bool {
	found, err := n.machine.HasURL(url)
	return err == nil && found
}

// addKeys adds keys to the links with these indexes, which are in the same key space. If fewer keys are
// left, it refuses the remaining links.
func (n *Node) addKeys(ctx context.Context, p *prepared, space string, links []int) {
	l := &keybuf.Loan{Keyspace: space}
	grants, err := n.keys.Lend(ctx, l, len(links))
	if l.Made() {
		p.loans = append(p.loans, l)
	}
	keyed := make([]keyedLink, len(links))
	for _, g := range grants {
		keys := string(g.Keys)
		length := len(keys) / int(g.Count)
		for ; g.Count > 0; g.From, g.Count = g.From+1, g.Count-1 {
			k := &keyed[0]
			k.key.Key, k.key.Position, k.key.Lease = keys[:length], g.From, g.Lease
			k.create.Generated = &k.key
			p.addKey(links[0], k)
			links, keyed, keys = links[1:], keyed[1:], keys[length:]
		}
	}
	for _, i := range links {
		p.refuse(i, propose.Answer{Err: err})
	}
}

// addJump replaces a front end's lease by a copy with the leader's number, and without the token.
func (p *prepared) addJump(i int, jump uint64) {
	from, given := p.given[i], p.given[i].GetLease()
	op := &pb.Lease{Keyspace: given.Keyspace, Count: given.Count, Direct: given.Direct, Owner: given.Owner, Jump: jump}
	p.replace(i, &pb.Command{Request: from.Request, Idempotency: from.Idempotency, Op: &pb.Command_Lease{Lease: op}})
}
