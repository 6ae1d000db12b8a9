package mistakes

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTwoHistoriesMayRepeatKeysOnlyUntilOneIsGivenUp(t *testing.T) {
	// Only the first keys of a large answer are in the map.
	var large []string
	for i := range 3 * maxNamed {
		large = append(large, fmt.Sprintf("o-%06d", i))
	}

	for name, keys := range map[string][]string{"a link's key": {"aB3xY9"}, "a code": {"g-999999"}, "a large request": large} {
		t.Run(name, func(t *testing.T) {
			last := keys[len(keys)-1]
			repeats := func(b *books) string {
				repeated, _ := b.clone().keys.add("n2", last)
				return repeated
			}

			kept := newBooks()
			lost := kept.clone()
			lost.keys.add("n1", keys...)
			check.Equal(t, repeats(lost), last)
			check.Equal(t, repeats(kept), "")

			kept.absorb(lost)
			check.Equal(t, repeats(kept), last)
		})
	}
}

func TestTheShopKnowsItsOrderNumbers(t *testing.T) {
	keys := newKeySet()
	repeated, _ := keys.add("n1", "o-999999", "g-000064", "o-000064", "aB3xY9", "o-000000")

	check.Equal(t, repeated, "")
	check.DeepEqual(t, keys.ofShop(orderSpace), []string{"o-000000", "o-000064", "o-999999"})
}

func TestARedemptionInALostHistoryStillCounts(t *testing.T) {
	kept := newBooks()
	kept.vouchers = []voucher{{code: "g-000001", label: "spring", uses: 1}}
	lost := kept.clone()
	check.Equal(t, kept.absorb(lost), false)

	lost.vouchers[0].requests = []string{"order-1"}
	check.NoError(t, lost.vouchers[0].record("order-1"))
	check.Equal(t, kept.absorb(lost), true)
	check.Error(t, kept.vouchers[0].record("order-2"), "order-1")
}

func TestAVoucherKeepsItsTerms(t *testing.T) {
	// The shop has had no answer for order-2.
	v := voucher{label: "spring", uses: 3, requests: []string{"order-1", "order-2"}, changes: []string{"order-1"}}
	lost := v
	lost.mayBeLost = true
	revoked := v.merged(voucher{requests: []string{revocation}, changes: []string{revocation}})

	valid := func(label string, uses, left uint64) fsm.CodeState {
		return fsm.CodeState{Take: &pb.Take{Label: label, Uses: uses}, UsesLeft: left}
	}
	notIssued := fsm.CodeState{Refusal: pb.Code_CODE_NOT_ISSUED}

	for name, c := range map[string]struct {
		voucher voucher
		state   fsm.CodeState
		isRight bool
	}{
		"order-2 has failed":           {v, valid("spring", 3, 2), true},
		"order-2 has succeeded":        {v, valid("spring", 3, 1), true},
		"order-1 is forgotten":         {v, valid("spring", 3, 3), false},
		"a use has vanished":           {v, valid("spring", 3, 0), false},
		"other uses":                   {v, valid("spring", 4, 2), false},
		"the batch has vanished":       {v, notIssued, false},
		"a lost batch":                 {lost, notIssued, true},
		"a lost code in another batch": {lost, valid("summer", 3, 2), false},
		"the revocation is forgotten":  {revoked, valid("spring", 3, 2), false},
	} {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, c.voucher.check(c.state) == nil, c.isRight)
		})
	}
}
