package codes

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// stateNames maps the refusal that redeeming a voucher code would get to the state of the code.
var stateNames = map[pb.Code]string{
	pb.Code_OK:              client.StateValid,
	pb.Code_CODE_MISTYPED:   client.StateMistyped,
	pb.Code_CODE_NOT_ISSUED: client.StateNotIssued,
	pb.Code_CODE_REDEEMED:   client.StateRedeemed,
	pb.Code_CODE_EXPIRED:    client.StateExpired,
	pb.Code_CODE_NOT_YET:    client.StateNotYet,
	pb.Code_CODE_REVOKED:    client.StateRevoked,
}

// stateJSON is the response of Verify.
type stateJSON struct {
	Code            string    `json:"code"`
	State           string    `json:"state"`
	Take            uint64    `json:"take,string,omitempty"`
	Label           string    `json:"label,omitempty"`
	NotBefore       string    `json:"not_before,omitempty"`
	ExpiresAt       string    `json:"expires_at,omitempty"`
	Uses            uint64    `json:"uses"`
	UsesLeft        uint64    `json:"uses_left"`
	Redemptions     []useJSON `json:"redemptions"`
	RedemptionsLost bool      `json:"redemptions_lost,omitempty"`
	Pause           string    `json:"pause,omitempty"`
}

// newStateJSON converts the state of a voucher code to the response of Verify. The response normally shows the code
// in its canonical spelling. A mistyped code has no such spelling, so the response then repeats the text that the
// client sent (the argument "typed").
func newStateJSON(state fsm.CodeState, typed string) stateJSON {
	answer := stateJSON{
		Code:            cmp.Or(state.Code, typed),
		State:           stateNames[state.Refusal],
		Take:            state.Take.GetId(),
		Label:           state.Take.GetLabel(),
		NotBefore:       strictjson.OptionalTime(state.Take.GetNotBefore()),
		ExpiresAt:       strictjson.OptionalTime(state.Take.GetExpiresAt()),
		Uses:            state.Take.GetUses(),
		UsesLeft:        state.UsesLeft,
		Redemptions:     respond.List(state.Redemptions, newUseJSON),
		RedemptionsLost: state.Suspended, // a recovery or a restore may have lost some, so new ones are refused
	}

	// A program that knows only the suspension after a disaster must notice the pause too.
	if state.Pause != nil {
		answer.RedemptionsLost = true
		answer.Pause = fsm.ExplainPause(state.Pause)
	}
	return answer
}

// useJSON is a redemption in the state of its code.
type useJSON struct {
	Reference string `json:"reference"`
	Time      string `json:"time"`
}

func newUseJSON(r fsm.Redemption) useJSON {
	return useJSON{Reference: r.Reference, Time: strictjson.FormatTime(r.Time)}
}

// redemptionJSON is the response of Redeem, and an item in the list of redemptions.
type redemptionJSON struct {
	Code      string `json:"code"`
	Reference string `json:"reference"`
	Time      string `json:"time"`
	Take      uint64 `json:"take,string"`
	Label     string `json:"label,omitempty"`
	UsesLeft  uint64 `json:"uses_left"`
	UndoneAt  string `json:"undone_at,omitempty"`
}

func newRedemptionJSON(r fsm.Redemption) redemptionJSON {
	return redemptionJSON{
		Code:      r.Code,
		Reference: r.Reference,
		Time:      strictjson.FormatTime(r.Time),
		Take:      r.Take,
		Label:     r.Label,
		UsesLeft:  r.UsesLeft,
		UndoneAt:  strictjson.OptionalTime(r.UndoneAt),
	}
}

// batchJSON is a batch: the codes that one request issued.
type batchJSON struct {
	ID        uint64            `json:"id,string"`
	Label     string            `json:"label,omitempty"`
	Owner     string            `json:"owner,omitempty"`
	Uses      uint64            `json:"uses"`
	CreatedAt string            `json:"created_at"`
	NotBefore string            `json:"not_before,omitempty"`
	ExpiresAt string            `json:"expires_at,omitempty"`
	RevokedAt string            `json:"revoked_at,omitempty"`
	Codes     client.CodeCounts `json:"codes"`
}

func newBatchJSON(batch *pb.Take) batchJSON {
	return batchJSON{
		ID:        batch.Id,
		Label:     batch.Label,
		Owner:     batch.Owner,
		Uses:      batch.Uses,
		CreatedAt: strictjson.FormatTime(batch.CreatedAt),
		NotBefore: strictjson.OptionalTime(batch.NotBefore),
		ExpiresAt: strictjson.OptionalTime(batch.ExpiresAt),
		RevokedAt: strictjson.OptionalTime(batch.RevokedAt),
		Codes:     keys.CountsJSON(batch.Counts),
	}
}

func newLabelJSON(label fsm.CodeLabel) client.Label {
	return client.Label{Label: label.Name, Codes: keys.CountsJSON(label.Counts)}
}
