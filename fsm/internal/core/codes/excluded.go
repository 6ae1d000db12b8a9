package codes

import "github.com/kgs-cluster/kgs/fsm/pb"

// RevokeExcluded revokes the issued codes among the keys of an ExcludeKeys, given its result. The others need nothing:
// no later take has their positions.
func (t *Table) RevokeExcluded(op *pb.ExcludeKeys, report *pb.Excluded) {
	lengths, refused := t.keys.CodeLengths(op.Keyspace)
	if refused != nil {
		return
	}

	for _, i := range report.GetMaybeIssued() {
		at, _, refused := locate(lengths, op.Keys[i])
		if refused != nil {
			continue
		}
		if c := t.ledger.code(at); c != nil {
			t.ledger.revoke(c)
		}
	}
}
