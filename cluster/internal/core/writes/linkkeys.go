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

// searchesURL predicts whether op will make the state machine search for an existing link with the same URL, which
// is slow. A client can ask for that search (FindIfExists), to reuse a link instead of creating a duplicate. op may
// be nil.
//
// The first attempt at a command has the policy keyUnlessURLExists. searchesURL then predicts a search only if a
// quick check (mayExist) finds that a link with this URL may exist. With the policy keyAlways, which only retries
// use, searchesURL skips that check and assumes that such a link may exist.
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

// usesKey reports whether op creates a link under a key that kgs generates. That is either a new key, which the
// leader must supply, or a key that the client received earlier (op.TakenKey), which the leader must check.
//
// usesKey reports false if op is nil, or if the client made up the name (op.Alias). It also reports false if
// the key space allows no links, because the state machine refuses such a link anyway.
func (l *Leader) usesKey(op *pb.CreateLink) bool {
	if op == nil || op.Alias != "" {
		return false
	}
	return op.Keyspace == "" || l.Machine.HasLinks(op.Keyspace)
}

// prepareTakenKey keeps a client from creating a link with a key that was never issued. In command i, the
// client names a key that it claims to have received earlier. But it may have guessed a key that is still
// waiting in the leader's buffer. Only the leader can detect that, because to the state machine, buffered
// keys and issued keys look the same.
func (l *Leader) prepareTakenKey(p *prepared, i int) {
	cmd := p.original[i]
	op := cmd.GetCreateLink()
	// Look for proof that the key was never issued: it still waits in the leader's buffer (held), or it is a
	// word that kgs never issues (blocked).
	//
	// Holds misses keys that the leader has just reserved, if the buffer has not been told of them yet. No client
	// can have received those either, so the state machine must refuse them. For that, the command carries
	// bufferedTo, the log index of the last reservation that the buffer knows of. For example, log entries 50 and
	// 60 reserved keys for the buffer, which knows only of entry 50. Then bufferedTo is 50, and the state machine
	// refuses any key of entry 60.
	held, blocked, bufferedTo, err := l.Issuer.Holds(op.Keyspace, op.TakenKey)
	if err != nil {
		p.refuse(i, propose.Answer{Err: err})
		return
	}

	if blocked || (held && cmd.Idempotency == nil) {
		p.refuse(i, propose.Answer{Result: &pb.Result{Code: pb.Code_KEY_NOT_TAKEN, Detail: op.TakenKey}})
		return
	}

	// If held is true here, the client has guessed a buffered key, and its request has an idempotency key. Every
	// retry of the request must get the same refusal, even if the leader has issued the key to somebody else by
	// then. Only the state machine stores answers for retries. So the leader does not refuse the command itself,
	// but makes the state machine refuse it.
	//
	// For that, the leader sets bufferedTo to 0. The state machine concludes that none of this leader's reserved
	// keys has reached the buffer yet, and so that the client cannot have received the key.
	if held {
		bufferedTo = 0
	}
	p.addKey(i, &keyedLink{create: pb.CreateLink{TakenKey: op.TakenKey, BufferedTo: bufferedTo}})
}

// addGeneratedKeys gives a key to each new link at the given indexes. The keys come from the leader's
// in-memory buffers, one per key space. The keys are only borrowed, because a link may not need its key after all,
// for example if the state machine refuses the link. repayLoans later puts such keys back.
//
// addGeneratedKeys visits the buffers in the order of their names, to avoid a deadlock. Borrowed keys count toward a
// buffer's maximum size, so an empty buffer might not be refilled until its borrowers have finished. Borrowing is
// therefore like taking a lock. Without a fixed order, one call could borrow from buffer A and wait for B, while
// another borrows from B and waits for A.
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

// keyUnused reports whether a key that the leader took from its buffer for a new link may go back into the
// buffer. The answer to the link's command must prove that the link did not get this key. Without such proof,
// putting the key back could issue it twice.
func keyUnused(answer propose.Answer, key string) bool {
	if answer.Err != nil {
		// Every error except an unknown outcome means that the command was never proposed.
		return !errors.Is(answer.Err, fsm.ErrOutcomeUnknown)
	}

	switch answer.Result.Code {
	case pb.Code_OK:
		// The command succeeded, but the link may have a different key than the borrowed one: the command
		// may have found an existing link for its URL, or an earlier attempt may have created the link.
		// Result.Key is the link's id, which may include a domain, so compare only the key part.
		_, linked := fsm.SplitID(answer.Result.Key)
		return linked != "" && linked != key

	// The state machine makes these refusals before it looks at the key.
	case pb.Code_TOO_MANY_LINKS,
		pb.Code_LINK_TIMES,
		pb.Code_IDEMPOTENCY_MISMATCH,
		pb.Code_TOO_MANY_RECORDS,
		pb.Code_DOMAIN_NOT_FOUND,
		pb.Code_KEYSPACE_RETIRED,
		pb.Code_KEYSPACE_SUSPENDED,
		pb.Code_KEYS_PAUSED,
		pb.Code_URLS_NOT_INDEXED:
		return true

	default:
		// A late copy is an attempt that reaches the log after its sender has got an answer or
		// given up. The state machine does not execute it.
		return fsm.IsLateCopy(answer.Result)
	}
}
