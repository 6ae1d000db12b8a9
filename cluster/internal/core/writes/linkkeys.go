package writes

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// keyPolicy decides whether a new link gets a generated key if its client would also accept an
// existing link with the same URL (FindIfExists).
type keyPolicy int

const (
	// keyUnlessURLExists gives it no key if the URL is known, because it probably needs none. If
	// no existing link matches after all, the command is retried with keyAlways.
	keyUnlessURLExists keyPolicy = iota
	// keyAlways gives it a key in any case.
	keyAlways
)

// searchesURL reports whether the state machine will probably search the links with op's URL, for
// one that it can return instead of a new link. op may be nil. keyAlways means a retry, for which
// it assumes a search. prepare uses it to count the search towards the size of the log entry, and
// to avoid borrowing a key that the link probably does not need.
func (l *Leader) searchesURL(op *pb.CreateLink, policy keyPolicy) bool {
	if !op.GetFindIfExists() || op.Alias != "" || op.TakenKey != "" {
		return false
	}
	return policy == keyAlways || l.mayExist(op.Link.GetUrl())
}

// mayExist reports whether there may be a link with this URL. It ignores errors of the store, which
// show up elsewhere soon enough.
func (l *Leader) mayExist(url string) bool {
	found, err := l.Machine.HasURL(url)
	return err == nil && found
}

// usesKey reports whether op creates a link with a taken or a generated key. op may be nil. It
// reports false for a key space that allows no links, because the state machine refuses those. Only
// for such links must the leader check or borrow a key.
func (l *Leader) usesKey(op *pb.CreateLink) bool {
	if op == nil || op.Alias != "" {
		return false
	}
	return op.Keyspace == "" || l.Machine.HasLinks(op.Keyspace)
}

// prepareTakenKey prepares command i, a new link with a key that its client claims to have taken.
// The state machine counts the keys in the leader's buffer as used, so only the leader can tell
// that such a key was never issued, and that the client has guessed it.
func (l *Leader) prepareTakenKey(p *prepared, i int) {
	cmd := p.original[i]
	op := cmd.GetCreateLink()
	// A held key is still in the buffer, and a blocked one is never issued. Holds only knows the
	// leases up to the log index bufferedTo. The keys of later leases for the buffer have not been
	// issued yet either, so the command carries that index and the state machine refuses them.
	held, blocked, bufferedTo, err := l.Issuer.Holds(op.Keyspace, op.TakenKey)
	if err != nil {
		p.refuse(i, propose.Answer{Err: err})
		return
	}

	if blocked || (held && cmd.Idempotency == nil) {
		p.refuse(i, propose.Answer{Result: &pb.Result{Code: pb.Code_KEY_NOT_TAKEN, Detail: op.TakenKey}})
		return
	}

	// With an idempotency key, the state machine must refuse a held key itself, so that it stores
	// the refusal. Otherwise a retry could succeed, once the leader has issued the key to somebody
	// else. A BufferedTo of 0 makes the state machine refuse every key that was leased for the
	// buffer in the term of the entry.
	if held {
		bufferedTo = 0
	}
	p.addKey(i, &keyedLink{create: pb.CreateLink{TakenKey: op.TakenKey, BufferedTo: bufferedTo}})
}

// addGeneratedKeys gives a key to each of the new links with these indexes. It takes the keys from
// the buffers as loans: repayLoans later puts back those that no link has used.
//
// It borrows from the key spaces in the order of their names, as one takes locks. A call keeps its
// loans while it waits for more keys, and a refill may wait for loans to end. Without a fixed
// order, two calls could block each other.
func (l *Leader) addGeneratedKeys(ctx context.Context, p *prepared, indexes []int, wait issuer.WaitMode) {
	spaceAt := func(i int) string { return issuer.SpaceName(p.original[i].GetCreateLink().Keyspace) }
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(spaceAt(a), spaceAt(b)) })

	for len(indexes) > 0 {
		space := spaceAt(indexes[0])
		count := 1
		for count < len(indexes) && spaceAt(indexes[count]) == space {
			count++
		}

		l.borrowKeys(ctx, p, space, indexes[:count], wait)
		indexes = indexes[count:]
	}
}

// borrowKeys borrows keys from the buffer of a key space, and gives one to each of the new links
// with these indexes. If it gets too few keys, it refuses the remaining links.
func (l *Leader) borrowKeys(ctx context.Context, p *prepared, space string, indexes []int, wait issuer.WaitMode) {
	loan := &keybuf.Loan{Keyspace: space}
	grants, err := l.Issuer.Lend(ctx, loan, len(indexes), wait)
	if loan.Active() {
		p.loans = append(p.loans, loan)
	}

	// A grant is a run of consecutive positions. Its keys have equal lengths, and follow each
	// other without separators.
	links := make([]keyedLink, len(indexes))
	served := 0
	for _, grant := range grants {
		keys := string(grant.Keys)
		keyLength := len(keys) / int(grant.Count)
		for offset := range grant.Count {
			link := &links[served]
			link.setGenerated(keys[:keyLength], grant.From+offset, grant.Lease)
			p.addKey(indexes[served], link)

			keys = keys[keyLength:]
			served++
		}
	}

	for _, i := range indexes[served:] {
		p.refuse(i, propose.Answer{Err: err})
	}
}

// repayLoans ends the loans of borrowKeys. It puts a borrowed key back into its buffer if the
// answer shows that no link has used it. Otherwise each refused link would waste a key.
func (p *prepared) repayLoans(answers []propose.Answer) {
	for _, loan := range p.loans {
		var unused []keybuf.Grant
		for i := range p.commands {
			key := p.borrowedKey(i, loan.Keyspace)
			if key == nil {
				continue
			}

			// If the outcome is unknown, the link may exist, so its key does not go back.
			if keyUnused(answers[i], key.Key) {
				unused = appendKey(unused, key, loan)
			} else if answers[i].Err != nil {
				loan.Unconfirmed++
			}
		}
		loan.Repay(unused)
	}
}

// borrowedKey returns the key that the leader has added to command i from the buffer of this key
// space, or nil if there is none. repayLoans uses it to find the keys of a loan.
func (p *prepared) borrowedKey(i int, space string) *pb.GeneratedKey {
	op := p.commands[i].GetCreateLink()
	// addKey replaces a command by a copy, so an original one has no key from this leader's loans.
	unchanged := p.commands[i] == p.original[i]
	if unchanged || op.GetGenerated() == nil || issuer.SpaceName(op.Keyspace) != space {
		return nil
	}
	return op.Generated
}

// appendKey adds a key of the loan to grants. It extends the last grant if the key directly
// follows it. repayLoans collects the unused keys with it.
func appendKey(grants []keybuf.Grant, key *pb.GeneratedKey, loan *keybuf.Loan) []keybuf.Grant {
	if len(grants) > 0 {
		last := &grants[len(grants)-1]
		if last.Lease == key.Lease && last.From+last.Count == key.Position {
			last.Count++
			last.Keys = append(last.Keys, key.Key...)
			return grants
		}
	}

	return append(grants, keybuf.Grant{
		Space: loan.Grants[0].Space,
		Lease: key.Lease,
		From:  key.Position,
		Count: 1,
		Keys:  []byte(key.Key),
	})
}

// keyUnused reports whether the key of a new link was certainly not used: the command was not
// proposed, found another link, or was refused before the key mattered. Only then may the key go
// back into the buffer: if a link might have it, it would be issued twice.
func keyUnused(answer propose.Answer, key string) bool {
	if answer.Err != nil {
		return !errors.Is(answer.Err, fsm.ErrOutcomeUnknown)
	}

	switch answer.Result.Code {
	case pb.Code_OK:
		// The result names the link by its id, which may include a domain. The link has another key
		// than the borrowed one if the command found an existing link for its URL, or if an earlier
		// attempt had created the link.
		_, linked := fsm.SplitID(answer.Result.Key)
		return linked != "" && linked != key
	case pb.Code_TOO_MANY_LINKS,
		pb.Code_LINK_TIMES,
		pb.Code_IDEMPOTENCY_MISMATCH,
		pb.Code_TOO_MANY_RECORDS,
		pb.Code_DOMAIN_NOT_FOUND,
		pb.Code_KEYSPACE_RETIRED,
		pb.Code_URLS_NOT_INDEXED:
		return true
	default:
		// A late copy is an attempt that reaches the log after its sender has got an answer or
		// given up. The state machine does not execute it.
		return fsm.IsLateCopy(answer.Result)
	}
}
