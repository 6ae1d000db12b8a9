package oracle

import (
	"fmt"
	"slices"
)

// replays judges the retries of a Take by what has become of its keys. In each method, tries are all
// requests with the Idempotency-Key of op.
type replays struct {
	returned    map[string][]*Op // by key
	revocations []*Op
	restores    []*Op
	recoveries  []*Op
}

func newReplays(ops []Op) replays {
	r := replays{returned: returns(ops)}
	for i := range ops {
		switch op := &ops[i]; {
		case op.Outcome == Refused:
		case op.Kind == Exclude && op.RevokeIssued && !op.DryRun:
			r.revocations = append(r.revocations, op)
		case op.Kind == Restore:
			r.restores = append(r.restores, op)
		case op.Kind == Recover:
			r.recoveries = append(r.recoveries, op)
		}
	}
	return r
}

// fault says what is wrong with the answer to op, or returns "".
func (r replays) fault(op *Op, tries []*Op) string {
	switch {
	case op.Kind != Take:
	case op.Code == "keys_returned" && !r.mayBeReturned(op, tries):
		return "nobody has returned any of its keys"
	case op.Code == "code_revoked" && !r.mayBeRevoked(op, tries):
		return "not all of its codes were revoked"
	case op.Outcome == OK && op.Replayed && !r.mayHaveForgottenReturns(op):
		if back := r.earlierReturn(op, tries); back != nil {
			return fmt.Sprintf("a replay after %v", back)
		}
	}
	return ""
}

// earlierReturn finds a return of keys of op's answer that was acknowledged before op began, or nil.
func (r replays) earlierReturn(op *Op, tries []*Op) *Op {
	for _, try := range tries {
		if try.Outcome != OK || try.Index != op.Index {
			continue
		}

		// After a recovery, the same answer has another receipt.
		for _, key := range op.GotKeys {
			if back := returnBefore(op, try.GotReceipt, r.returned[key]); back != nil {
				return back
			}
		}
	}
	return nil
}

// mayHaveForgottenReturns reports whether both a restore and a recovery may precede op. They burn
// all returned keys, and the cluster can then no longer tell these from the others.
func (r replays) mayHaveForgottenReturns(op *Op) bool {
	return slices.ContainsFunc(r.restores, op.mayFollow) && slices.ContainsFunc(r.recoveries, op.mayFollow)
}

// mayBeReturned reports whether a key of an earlier answer may have been returned before op ended.
func (r replays) mayBeReturned(op *Op, tries []*Op) bool {
	for _, try := range tries {
		isOfTry := func(back *Op) bool { return back.Receipt == try.GotReceipt && op.mayFollow(back) }
		for _, key := range try.GotKeys {
			if try.Kind == Take && slices.ContainsFunc(r.returned[key], isOfTry) {
				return true
			}
		}
	}
	return false
}

// mayBeRevoked reports whether all codes of an earlier answer may have been revoked before op ended.
func (r replays) mayBeRevoked(op *Op, tries []*Op) bool {
	isKept := func(code string) bool {
		return !slices.ContainsFunc(r.revocations, func(x *Op) bool { return op.mayFollow(x) && slices.Contains(x.Keys, code) })
	}

	for _, try := range tries {
		// Nobody knows the codes of an answer that was lost.
		if try.Outcome == Unknown && slices.ContainsFunc(r.revocations, op.mayFollow) {
			return true
		}
		if try.Outcome == OK && !slices.ContainsFunc(try.GotKeys, isKept) {
			return true
		}
	}
	return false
}

// mayFollow reports whether another request began before this one ended.
func (o *Op) mayFollow(other *Op) bool {
	began, _ := other.span()
	_, ended := o.span()
	return began <= ended
}
