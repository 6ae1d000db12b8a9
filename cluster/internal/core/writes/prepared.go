package writes

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// prepared holds the commands of a call in the form in which they go into the log: new links have their
// keys, and access tokens are removed. Its methods identify a command by its index.
//
// The original commands are never modified, because an earlier attempt may still be sending them. A command
// that must change is replaced by a copy.
type prepared struct {
	original []*pb.Command
	commands []*pb.Command    // the same slice as original, until the first command is replaced
	bytes    int              // how much of a log entry the commands count for
	refused  []propose.Answer // for each command, why it cannot be proposed; nil if all can
	loans    []*keybuf.Loan   // the borrowed keys, one loan for each key space
}

const (
	// keyBytes is about how much longer a command gets with a key.
	keyBytes = 32
	// workBytes lets the size limit of a log entry also limit how long the entry takes to apply. A command that is
	// slow to apply counts as large, however short it really is. For example, a command that takes as long as
	// creating three plain links (its fsm.Work is 3) counts as at least 3*workBytes bytes.
	//
	// workBytes is chosen so that MaxEntryCommands plain links, with their keys, exactly fill an entry.
	workBytes = propose.MaxEntryBytes/propose.MaxEntryCommands - keyBytes
)

// keyedLink is a command that creates a link, with its key, in one allocation.
type keyedLink struct {
	command pb.Command
	op      pb.Command_CreateLink
	create  pb.CreateLink
	key     pb.GeneratedKey
}

// copyFrom fills the receiver with a copy of a command that creates a link, so that the leader can add a key
// or a key space. The leader must not modify the original, which another goroutine may still be sending.
//
// The copy lacks the access token, the link's key and the link's alias. The caller sets the token and the key
// as needed, and must not use copyFrom for a link with an alias.
func (l *keyedLink) copyFrom(from *pb.Command) {
	op := from.GetCreateLink()
	l.create.Keyspace = op.Keyspace
	l.create.Link = op.Link
	l.create.Ttl = op.Ttl
	l.create.FindIfExists = op.FindIfExists
	l.create.FindInKeyspace = op.FindInKeyspace
	l.create.Domain = op.Domain
	l.create.History = op.History
	l.create.MaxLinks = op.MaxLinks
	l.create.Receipt = op.Receipt
	l.create.ByWriter = op.ByWriter
	l.create.LeaseLost = op.LeaseLost

	l.op.CreateLink = &l.create
	l.command.Request = from.Request
	l.command.Idempotency = from.Idempotency
	l.command.Op = &l.op
}

// setGenerated gives the link a key from the buffer, with the key's position in its key space and
// the lease that it came from.
func (l *keyedLink) setGenerated(key string, position, lease uint64) {
	l.key.Key = key
	l.key.Position = position
	l.key.Lease = lease
	l.create.Generated = &l.key
}

// replace puts cmd in the place of command i, without modifying the caller's slice.
func (p *prepared) replace(i int, cmd *pb.Command) {
	sharesOriginal := &p.commands[0] == &p.original[0]
	if sharesOriginal {
		p.commands = slices.Clone(p.original)
	}
	p.commands[i] = cmd
}

// addKey replaces command i by link. The link holds only a key so far, and gets all other fields
// from the command.
func (p *prepared) addKey(i int, link *keyedLink) {
	link.copyFrom(p.original[i])
	p.replace(i, &link.command)
	p.bytes += keyBytes
}

// dropToken removes the token from command i, because the log does not need it.
func (p *prepared) dropToken(i int) {
	cmd := p.original[i]
	if cmd.Token != "" {
		p.replace(i, &pb.Command{Request: cmd.Request, Idempotency: cmd.Idempotency, Op: cmd.Op})
	}
}

// refuse keeps command i out of the log, and gives it this answer instead.
func (p *prepared) refuse(i int, answer propose.Answer) {
	if p.refused == nil {
		p.refused = make([]propose.Answer, len(p.original))
	}
	p.refused[i] = answer
}

// isRefused reports whether command i stays out of the log.
func (p *prepared) isRefused(i int) bool {
	return p.refused != nil && p.refused[i] != (propose.Answer{})
}

// accepted returns the commands that were not refused. These go into the log, and mergeAnswers puts
// their answers back in place.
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

// mergeAnswers returns an answer for every command: its refusal, or else the next of the answers
// to the accepted commands. It overwrites the refusals, so it can be called only once.
func (p *prepared) mergeAnswers(accepted []propose.Answer) []propose.Answer {
	if p.refused == nil {
		return accepted
	}

	answers := p.refused
	for i := range answers {
		if !p.isRefused(i) {
			answers[i] = accepted[0]
			accepted = accepted[1:]
		}
	}
	return answers
}

// addLeaseJump replaces command i, a Lease that reserves keys for one client, by a copy. The copy carries the
// leader's jump number, and has no access token.
//
// The jump number guards against duplicate keys. A key space issues its keys in a fixed sequence, so if all nodes
// were reset to old copies of their data, they would issue their latest keys again. Therefore a leader normally
// draws a new random jump number when it is elected. When the state machine sees a new number, it skips ahead in
// the sequence by a random distance. See fsm/internal/core/jump.
func (p *prepared) addLeaseJump(i int, jump uint64) {
	cmd := p.original[i]
	lease := cmd.GetLease()
	// The Lease fields that are not copied are used only when the leader leases keys for its own buffer.
	p.replace(i, &pb.Command{
		Request:     cmd.Request,
		Idempotency: cmd.Idempotency,
		Op: &pb.Command_Lease{Lease: &pb.Lease{
			Keyspace: lease.Keyspace,
			Count:    lease.Count,
			Direct:   lease.Direct,
			Owner:    lease.Owner,
			Jump:     jump,
		}},
	})
}

// addCodeJump replaces command i, which takes a batch of voucher codes, by a copy with the leader's jump
// number and without the token; see addLeaseJump.
func (p *prepared) addCodeJump(i int, jump uint64) {
	cmd := proto.CloneOf(p.original[i])
	cmd.Token = ""
	cmd.GetTakeCodes().Jump = jump
	p.replace(i, cmd)
}
