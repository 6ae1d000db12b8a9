package issuer

import "github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"

// recipient is who gets the keys of a request. All recipients wait for keys in the same way, but
// the buffer accounts for their keys differently.
type recipient struct {
	kind recipientKind
	loan *keybuf.Loan // only for kindLoan
}

type recipientKind int

const (
	kindClient recipientKind = iota // a client of this node
	kindPeer                        // another node
	kindLoan                        // new links, which may leave keys unused
)

func toClient() recipient { return recipient{kind: kindClient} }

func toPeer() recipient { return recipient{kind: kindPeer} }

func toLoan(loan *keybuf.Loan) recipient { return recipient{kind: kindLoan, loan: loan} }

// pop takes count keys from the buffer for the recipient, without waiting. If the buffer has too
// few, pop takes none, and retry is closed when it is worth trying again.
func (r recipient) pop(b *keybuf.Buffer, count int) (grants []keybuf.Grant, retry <-chan struct{}, err error) {
	switch r.kind {
	case kindPeer:
		return b.PopForPeer(count)
	case kindLoan:
		return b.PopForLoan(r.loan, count)
	default:
		return b.PopForClient(nil, count)
	}
}

// recordOversize tells the buffer that the recipient gets the keys of an oversize lease. They
// bypass the buffer, but it must report them to the log, or a crash would count them as lost.
func (r recipient) recordOversize(b *keybuf.Buffer, lease keybuf.OversizeLease) {
	switch r.kind {
	case kindPeer:
		b.RecordOversizeForPeer(lease)
	case kindLoan:
		b.RecordOversizeForLoan(r.loan, lease)
	default:
		b.RecordOversizeForClient(lease)
	}
}
