package shop

import (
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// issue takes a few codes.
func (s *Shop) issue() error {
	uses := 1 + s.random.IntN(3)*s.random.IntN(3)
	fields := []any{"keyspace", s.space, "count", 2, "uses", uses, "label", "sale"}
	if s.random.IntN(2) == 0 {
		return s.issueWithStart(fields, uses)
	}

	a := s.settle(s.random.Int(), http.MethodPost, "/v1/keys", wire.Object(fields...))
	return s.book(a, uses, &batch{})
}

// book adds the codes of an answer to the books.
func (s *Shop) book(a answer, uses int, b *batch) error {
	var taken struct {
		Keys []string
		Take string
	}
	if err := s.expect(a, "", &taken); err != nil {
		return err
	}

	b.id = taken.Take
	for _, code := range taken.Keys {
		s.books = append(s.books, &voucher{code: code, uses: uses, batch: b})
	}
	return nil
}

// work does one thing with a code, and then compares it with the books.
func (s *Shop) work(v *voucher) (err error) {
	switch n := s.random.IntN(20); {
	case n < 4 && len(v.redeemed) > 0:
		err = s.retry(v, v.redeemed[s.random.IntN(len(v.redeemed))])
	case n < 9 && len(v.redeemed) > 0:
		err = s.refund(v, s.random.IntN(len(v.redeemed)))
	case n < 11 && len(v.undone) > 0:
		err = s.expect(s.call(s.random.Int(), "redeem", v.code, v.undone[s.random.IntN(len(v.undone))]), "redemption_undone", nil)
	case n == 11:
		v.revoked = true
		err = s.expect(s.call(s.random.Int(), "revoke", v.code, ""), "", &struct{}{})
	case n == 12:
		guess := fmt.Sprintf("%s-%0*s", s.space, s.length, "Guessed")
		err = s.expect(s.call(s.random.Int(), "redeem", guess, s.name("order")), "code_not_issued", nil)
	case n >= 16 && v.batch.isMovable:
		err = s.moveStart(v.batch)
	default:
		err = s.race(v)
	}
	if err != nil {
		return err
	}
	return s.verify(v)
}

// race lets several orders redeem a code at once. Exactly as many must succeed as it has uses left.
func (s *Shop) race(v *voucher) error {
	orders := make([]string, 1+s.random.IntN(4))
	answers := make([]answer, len(orders))
	var sent sync.WaitGroup
	for i := range orders {
		orders[i] = s.name("order")
		node := s.random.Int()
		sent.Go(func() { answers[i] = s.call(node, "redeem", v.code, orders[i]) })
	}
	sent.Wait()
	for _, a := range answers {
		if a.Status != http.StatusOK {
			continue
		}
		if v.state() != "valid" { // not even a recovery explains this
			s.cluster.Violate(Oracle, "%s succeeds, although the code is %s: %+v", a.request, v.state(), *v)
			return errGaveUp
		}
		var r redemption
		if err := s.expect(a, "", &r); err != nil {
			return err
		}
		v.redeemed = append(v.redeemed, r)
	}
	if slices.ContainsFunc(answers, func(a answer) bool { return !decided(a.Answer) }) {
		return errGaveUp
	}
	for i, a := range answers {
		if a.Status == http.StatusOK {
			continue
		}
		if v.state() == "valid" {
			return a.wrong("a success")
		}
		if err := s.expect(a, "code_"+v.state(), nil); err != nil {
			return err
		}
		if a.doubtful { // or a late attempt could take the use that the next refund gives back
			if err := s.undo(v, orders[i], false); err != nil {
				return err
			}
		}
	}
	return nil
}

// retry sends a redemption again.
func (s *Shop) retry(v *voucher, want redemption) error {
	var got redemption
	a := s.call(s.random.Int(), "redeem", v.code, want.Reference)
	if s.restricted && a.Status == http.StatusOK && a.Header.Get("Idempotent-Replay") != "true" {
		return a.wrong("a replay")
	}
	if err := s.expect(a, "", &got); err != nil || got == want {
		return err
	}
	return a.wrong(want)
}

func (s *Shop) refund(v *voucher, i int) error {
	reference := v.redeemed[i].Reference
	v.redeemed = slices.Delete(v.redeemed, i, i+1)
	return s.undo(v, reference, true)
}

func (s *Shop) undo(v *voucher, reference string, redeemed bool) error {
	v.undone = append(v.undone, reference)
	var got struct{ Undone bool }
	a := s.call(s.random.Int(), "undo", v.code, reference)
	if err := s.expect(a, "", &got); err != nil || got.Undone == redeemed {
		return err
	}
	return a.wrong("the opposite value of undone")
}

func (s *Shop) verify(v *voucher) error {
	var got struct {
		State       string
		NotBefore   string `json:"not_before"`
		UsesLeft    int    `json:"uses_left"`
		Redemptions []redemption
	}
	a := s.call(s.random.Int(), "verify", v.code, "")
	if err := s.expect(a, "", &got); err != nil {
		return err
	}
	if got.NotBefore != v.batch.start {
		return a.wrong(*v.batch)
	}
	missing := slices.ContainsFunc(v.redeemed, func(r redemption) bool { return !slices.Contains(got.Redemptions, r) })
	if got.State != v.state() ||
		!v.revoked && got.UsesLeft != v.uses-len(v.redeemed) ||
		missing ||
		len(got.Redemptions) != len(v.redeemed) {
		return a.wrong(*v)
	}
	return nil
}

func (v *voucher) state() string {
	switch {
	case v.revoked:
		return "revoked"
	case len(v.redeemed) == v.uses:
		return "redeemed"
	case v.batch.start == future:
		return "not_yet"
	}
	return "valid"
}
