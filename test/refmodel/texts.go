package refmodel

import (
	"fmt"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Texts checks the texts of refusals, because the model has none. Every node stores them for
// repeated requests, and the hash chain covers them.
type Texts struct{ told map[string]string }

const maxText = 1000 // bytes

// Judge returns what is wrong with the text of an answer at a log index, or "". Since command set 3, the text
// has a maximum length, and a retried request gets the same text.
func (t *Texts) Judge(index uint64, version uint32, c *pb.Command, r *pb.Result) string {
	if r.GetCode() == pb.Code_OK || r.Index == 0 || version < 3 { // without an index it is not kept
		return ""
	}
	if r.Index == index && (len(r.Detail) > maxText || !utf8.ValidString(r.Detail)) { // others may be older than command set 3
		return fmt.Sprintf("a text of %d bytes: %.100q", len(r.Detail), r.Detail)
	}

	same := fmt.Sprint(c.Request.GetSession(), "/", c.Request.GetSeq())
	if c.Idempotency != nil {
		same = c.Idempotency.Key
		if c.GetChangeCode() != nil { // different changes of codes can share a key, see recordKey
			same += "\x02" + string(c.Idempotency.Fingerprint)
		}
	} else if c.Request == nil {
		return "" // it has no repeats
	}

	if again(r) {
		return "" // a retry is executed again
	}

	same = fmt.Sprint(r.Index, " ", r.Code, " ", same)
	if first, repeated := t.told[same]; repeated && first != r.Detail {
		return fmt.Sprintf("told %q, and before %q", r.Detail, first)
	}
	if t.told == nil {
		t.told = map[string]string{}
	}

	t.told[same] = r.Detail
	return ""
}
