package callers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

const (
	gifts        = "gifts" // the redeemable key space
	codeLifetime = 23 * time.Hour
)

// codeBooks is what the answers have said about codes.
type codeBooks struct {
	batches  []*batch
	vouchers map[string]*voucher // by code
}

func newCodeBooks() codeBooks { return codeBooks{vouchers: map[string]*voucher{}} }

type batch struct {
	id, label            string
	uses                 int
	notBefore, expiresAt time.Time // zero: none
	vouchers             []*voucher
	retry                func() // sends the request again, if it has an idempotency key
}

func (b *batch) isRevoked() bool {
	return !slices.ContainsFunc(b.vouchers, func(v *voucher) bool { return !v.revoked })
}

type voucher struct {
	code       string
	batch      *batch
	revoked    bool
	references map[string]bool // that have redeemed it, and were not undone
}

func (v *voucher) isValid(now time.Time) bool {
	b := v.batch
	hasExpired := !b.expiresAt.IsZero() && now.After(b.expiresAt)
	return !v.revoked && !hasExpired && !now.Before(b.notBefore) && len(v.references) < b.uses
}

func (w *world) issueCodes() {
	owner := w.anyCaller()
	terms := batch{label: w.newName("label-"), uses: 1 + w.random.IntN(2)}
	fields := []any{"keyspace", gifts, "count", 1 + w.random.IntN(4), "label", terms.label, "uses", terms.uses}
	expires := w.oneIn(2)
	if expires {
		fields = append(fields, "ttl", codeLifetime.String())
	}

	var last *batch // the answer that a retry would repeat
	var send func(idempotency string)
	send = func(idempotency string) {
		a := w.send("issue", owner, request("POST /v1/keys", wire.Object(fields...), idempotency))
		if !isNew(a) {
			w.checkRetriedIssue(a, last)
			return
		}

		last = w.addBatch(a, terms)
		if expires {
			last.expiresAt = w.now().Add(codeLifetime)
		}
		if idempotency != "" {
			last.retry = func() { send(idempotency) }
		}
	}
	w.submit(send)
}

// addBatch enters the codes of an answer into the books.
func (w *world) addBatch(a wire.Answer, terms batch) *batch {
	var issued struct {
		Take string
		Keys []string
	}
	_ = a.Decode(&issued) // isOK has read it

	b := &batch{id: issued.Take, label: terms.label, uses: terms.uses, retry: func() {}}
	for _, code := range issued.Keys {
		if w.vouchers[code] != nil {
			w.violate("distinct keys", code, "it is issued twice")
		}

		w.vouchers[code] = &voucher{code: code, batch: b, references: map[string]bool{}}
		b.vouchers = append(b.vouchers, w.vouchers[code])
	}
	w.batches = append(w.batches, b)
	return b
}

// checkRetriedIssue judges an answer that has issued no new codes. first is nil unless an earlier one has.
func (w *world) checkRetriedIssue(a wire.Answer, first *batch) {
	isRevoked := first != nil && first.isRevoked()
	if isOK(a) && isRevoked {
		w.violate("replayed codes", first.id, "all codes of the answer are revoked")
	}
	if !isOK(a) && a.Code() == "code_revoked" && !isRevoked {
		w.violate("replayed codes", "/v1/codes/revoke", "a retry is refused, although not all its codes are revoked")
	}
}

// anyVoucher returns a voucher, and its code as a person might type it.
func (w *world) anyVoucher() (v *voucher, typed string) {
	v = pick(w, pickRecent(w, w.batches).vouchers)
	return v, pick(w, []string{
		v.code,
		strings.ToLower(v.code),
		strings.ReplaceAll(v.code, "0", "O"),
		v.code[:3] + "- " + v.code[3:],
	})
}

func (w *world) anyReference() string { return fmt.Sprint("order-", w.random.IntN(12)) }

func (w *world) redeemCode() {
	v, typed := w.anyVoucher()
	sender, reference := w.anyCaller(), w.anyReference()
	body := wire.Object("keyspace", gifts, "code", typed, "reference", reference)

	w.submit(func(idempotency string) {
		a := w.send("redeem", sender, request("POST /v1/codes/redeem", body, idempotency))
		isRetry := v.references[reference]

		var got struct{ Code, Label string }
		_ = a.Decode(&got) // a refusal has other members
		switch {
		case !isOK(a) && isRetry && idempotency == "" && a.Code() != "code_mistyped": // a refusal is stored under its idempotency key
			w.violate("vouchers", v.code, "%s has redeemed it, and gets %s", reference, a.Code())
		case !isOK(a):
			return
		case got.Code != v.code || got.Label != v.batch.label:
			w.violate("vouchers", v.code, "it is redeemed as %+v, want the label %s", got, v.batch.label)
		case !isRetry && !v.isValid(w.now()):
			w.violate("vouchers", v.code, "%s redeems it, although it is not valid: %+v, %+v", reference, *v, *v.batch)
		}
		v.references[reference] = true
	})
}

func (w *world) undoRedemption() {
	v, typed := w.anyVoucher()
	sender, reference := w.anyCaller(), w.anyReference()
	body := wire.Object("keyspace", gifts, "code", typed, "reference", reference)

	w.submit(func(idempotency string) {
		if isOK(w.send("undo", sender, request("POST /v1/codes/undo", body, idempotency))) {
			delete(v.references, reference)
		}
	})
}

func (w *world) revokeCode() {
	v, typed := w.anyVoucher()
	sender := w.anyCaller()
	w.revoke("revoke a code", sender, wire.Object("keyspace", gifts, "code", typed), v)
}

func (w *world) revokeBatch() {
	b := pickRecent(w, w.batches)
	w.revoke("revoke a batch", admin, wire.Object("keyspace", gifts, "take", b.id), b.vouchers...)
}

// revoke sends a revocation of vouchers of one batch. The job that has issued them may then run again.
func (w *world) revoke(what, sender, body string, vouchers ...*voucher) {
	w.submit(func(idempotency string) {
		if isOK(w.send(what, sender, request("POST /v1/codes/revoke", body, idempotency))) {
			for _, v := range vouchers {
				v.revoked = true
			}
		}
	})

	if w.oneIn(2) {
		vouchers[0].batch.retry()
	}
}

func (w *world) excludeCode() {
	v, _ := w.anyVoucher()
	revokes := w.oneIn(2)
	body := wire.Object("keyspace", gifts, "keys", []string{v.code}, "revoke_issued", revokes)
	if isOK(w.send("exclude a code", admin, request("POST /v1/keys/exclude", body, ""))) && revokes {
		v.revoked = true
	}
}

// rescheduleBatch lets a batch start in the past or in five hours, and gives it a new lifetime.
func (w *world) rescheduleBatch() {
	b := pickRecent(w, w.batches)
	notBefore := w.now().Add(pick(w, []time.Duration{-time.Hour, 5 * time.Hour})).Truncate(time.Second)
	body := wire.Object("ttl", codeLifetime.String(), "not_before", notBefore)

	w.submit(func(idempotency string) {
		if isNew(w.send("reschedule a batch", admin, request("PATCH /v1/keyspaces/gifts/takes/"+b.id, body, idempotency))) {
			b.notBefore = notBefore
			b.expiresAt = w.now().Add(codeLifetime)
		}
	})
}
