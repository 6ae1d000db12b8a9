package writes

import (
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// prepared holds the commands of a call as they go into the log: with a key for each new link
// that needs one, and without tokens.
type prepared struct {
	original []*pb.Command // not modified, because an earlier attempt may still be sending them
	commands []*pb.Command
	bytes    int              // how much of a log entry they count for
	refused  []propose.Answer // by command, why it cannot be proposed; nil if all can
	loans    []*keybuf.Loan   // the added keys
}

const (
	// keyBytes is about how much longer a command gets with a key.
	keyBytes = 32
	// workBytes converts fsm.Work to bytes. A short command that is slow to apply counts as a
	// large one, because it delays later entries. An entry still has room for MaxEntryCommands
	// new links with keys.
	workBytes = propose.MaxEntryBytes/propose.MaxEntryCommands - keyBytes
)

// keyedLink is a command that creates a link, with its key, in one allocation.
type keyedLink struct {
	command pb.Command
	op      pb.Command_CreateLink
	create  pb.CreateLink
	key     pb.GeneratedKey
}

// copyFrom copies a command that creates a link, except for its key and its token.
func (l *keyedLink) copyFrom(from *pb.Command) {
	op := from.GetCreateLink()
	l.create.Keyspace = op.Keyspace
	l.create.Link = op.Link
	l.create.Ttl = op.Ttl
	l.create.FindIfExists = op.FindIfExists
	l.create.Domain, l.create.History = op.Domain, op.History
	l.create.MaxLinks, l.create.Receipt = op.MaxLinks, op.Receipt
	l.op.CreateLink = &l.create
	l.command.Request = from.Request
	l.command.Idempotency = from.Idempotency
	l.command.Op = &l.op
}

// replace replaces a command by a copy.
func (p *prepared) replace(i int, cmd *pb.Command) {
	if &p.commands[0] == &p.original[0] {
		p.commands = slices.Clone(p.original)
	}
	p.commands[i] = cmd
}

// addKey replaces a command by a copy with the key in l.create.
func (p *prepared) addKey(i int, l *keyedLink) {
	l.copyFrom(p.original[i])
	p.replace(i, &l.command)
	p.bytes += keyBytes
}

// dropToken removes the token, which the log does not need.
func (p *prepared) dropToken(i int) {
	if from := p.original[i]; from.Token != "" {
		p.replace(i, &pb.Command{Request: from.Request, Idempotency: from.Idempotency, Op: from.Op})
	}
}

func (p *prepared) refuse(i int, a propose.Answer) {
	if p.refused == nil {
		p.refused = make([]propose.Answer, len(p.original))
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

// addJump replaces a front end's lease by a copy with the leader's jump number, and without the
// token.
func (p *prepared) addJump(i int, jump uint64) {
	from, original := p.original[i], p.original[i].GetLease()
	op := &pb.Lease{
		Keyspace: original.Keyspace,
		Count:    original.Count,
		Direct:   original.Direct,
		Owner:    original.Owner,
		Jump:     jump,
	}
	p.replace(i, &pb.Command{Request: from.Request, Idempotency: from.Idempotency, Op: &pb.Command_Lease{Lease: op}})
}

// addCodeJump is addJump for a batch of codes.
func (p *prepared) addCodeJump(i int, jump uint64) {
	cmd := proto.CloneOf(p.original[i])
	cmd.Token, cmd.GetTakeCodes().Jump = "", jump
	p.replace(i, cmd)
}

// putBack returns the keys that were not used, according to the answers.
func (p *prepared) putBack(answers []propose.Answer) {
	for _, l := range p.loans {
		var back []keybuf.Grant
		for i, cmd := range p.commands {
			op := cmd.GetCreateLink()
			if cmd == p.original[i] || op.GetGenerated() == nil || issuer.SpaceName(op.Keyspace) != l.Keyspace {
				continue
			}

			if !keyUnused(answers[i], op.Generated.Key) {
				if answers[i].Err != nil {
					l.Unconfirmed++
				}
				continue
			}

			key := op.Generated
			if last := len(back) - 1; last >= 0 &&
				back[last].Lease == key.Lease &&
				back[last].From+back[last].Count == key.Position {
				back[last].Count++
				back[last].Keys = append(back[last].Keys, key.Key...)
			} else {
				back = append(back, keybuf.Grant{
					Space: l.Grants[0].Space,
					Lease: key.Lease,
					From:  key.Position,
					Count: 1,
					Keys:  []byte(key.Key),
				})
			}
		}

		l.Repay(back)
	}
}

// keyUnused reports whether the key of a new link was certainly not used: the command was not
// proposed, found another link, or was refused before the key mattered.
func keyUnused(a propose.Answer, key string) bool {
	if a.Err != nil {
		return !errors.Is(a.Err, fsm.ErrOutcomeUnknown)
	}
	switch a.Result.Code {
	case pb.Code_OK:
		_, linked := fsm.SplitID(a.Result.Key)
		return linked != "" && linked != key
	case pb.Code_TOO_MANY_LINKS, pb.Code_LINK_TIMES, pb.Code_IDEMPOTENCY_MISMATCH, pb.Code_TOO_MANY_RECORDS,
		pb.Code_DOMAIN_NOT_FOUND, pb.Code_URLS_NOT_INDEXED:
		return true
	}
	return fsm.IsLateCopy(a.Result)
}
