package links

import (
	"bytes"
	"encoding/json"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// maxReceipt is how many bytes a receipt may add to a line. It fits that of 100,000 keys of
// which no two are adjacent.
const maxReceipt = 2 << 20

// receiptLines has the receipts of a batch by line. A receipt may be long, so a line can name
// an earlier one in receipt_line instead of repeating its receipt.
type receiptLines map[int]lineReceipt

type lineReceipt struct {
	signed []byte
	err    error // why it cannot be decoded
}

// share gives a line's link the receipt of an earlier line, if the last argument names one. It keeps the link's
// receipt for later lines.
func (rs receiptLines) share(line int, create *pb.CreateLink, from *int) error {
	if from != nil {
		r, ok := rs[*from]
		switch {
		case create.TakenKey == "" || create.Receipt != nil:
			return problem.Invalidf("receipt_line needs the field key, and replaces the field receipt")
		case !ok:
			return problem.Field("receipt_line").Value("%d", *from).Invalidf("want the number of an earlier line with a receipt")
		case r.err != nil:
			return r.err
		}
		create.Receipt = r.signed
	}

	if create.Receipt != nil {
		rs[line] = lineReceipt{signed: create.Receipt}
	}
	return nil
}

// salvage keeps the receipt of a line that is refused, so that the lines that name it do not
// fail too.
func (rs receiptLines) salvage(line int, data []byte) {
	if in := receiptIn(data); in.Text != "" {
		signed, err := keys.DecodeReceipt(in.Text)
		rs[line] = lineReceipt{signed, err}
	} else if r, ok := rs[int(in.Line)]; ok {
		rs[line] = r
	}
}

// receiptFields are the two ways in which a line gives its receipt.
type receiptFields struct {
	Text string  `json:"receipt"`
	Line float64 `json:"receipt_line"` // may be written as 1.0
}

// receiptIn returns these fields of a line that has not been checked. Those that it cannot read
// are zero.
func receiptIn(data []byte) (fields receiptFields) {
	if bytes.Contains(data, []byte(`"receipt`)) {
		_ = json.Unmarshal(data, &fields) // the line's own decoding reports the error
	}
	return fields
}
