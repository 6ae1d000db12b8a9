package bench

import (
	"fmt"
	"strconv"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var codeSubject = subject{"codes", stockCodes, []useCase{
	{"codes-list", "code", 1, func(s *scene) step { return listCodes(s, gifts, "", s.batchCount()*codesPerBatch) }},
	{"codes-list-valid", "code", fewCalls, func(s *scene) step { return listCodes(s, pastGifts, client.StateValid, codesPerBatch) }},
	{"codes-takes", "batch", fewCalls, listBatches},
	{"codes-labels", "label", fewCalls, listLabels},
	{"codes-redemptions", "redemption", fewCalls, listRedemptions},
	{"codes-verify", "code", manyCalls, verifyCode},
	{"codes-redeem", "code", manyCalls, redeemCode},
	{"codes-undo", "code", manyCalls, undoRedemption},
	{"codes-revoke", "code", manyCalls, revokeCode},
	{"codes-revoke-take", "batch", someCalls, revokeBatch},
	{"codes-update-take", "batch", someCalls, updateBatch},
	{"codes-redeem-file", "code", 1, redeemFile},
	{"codes-issue", "code", 1, issueCodes},
}}

// The redeemable key spaces.
const (
	gifts     = "gifts"
	pastGifts = "past-gifts" // all its batches but one are revoked
)

const codesPerBatch = 100

func (s *scene) batchCount() int      { return s.size / 10 }
func (s *scene) redemptionCount() int { return s.size / 5 }

// stockCodes issues batches that each have their own label, and redeems some of the codes.
func stockCodes(s *scene) {
	for name, prefix := range map[string]string{gifts: "G", pastGifts: "P"} {
		space := client.NewKeyspace{Name: name, Alphabet: "crockford32", Length: 15, Prefix: prefix, Check: true, Redeemable: true}
		check.NoError(s.t, errOf(s.api.CreateKeyspace(s.ctx, space)))
	}

	for range 10 {
		check.NoError(s.t, errOf(s.api.RevokeTake(s.ctx, pastGifts, s.take(pastGifts, s.keyCount()).Take)))
	}
	s.take(pastGifts, codesPerBatch)

	for range s.batchCount() {
		s.keys = append(s.keys, s.take(gifts, codesPerBatch, client.WithTerms(client.CodeTerms{Label: s.word()})).Keys...)
	}
	s.random.Shuffle(len(s.keys), func(i, j int) { s.keys[i], s.keys[j] = s.keys[j], s.keys[i] })

	s.inParallel(s.redemptionCount(), func(i int) error {
		return errOf(s.api.Redeem(s.ctx, gifts, s.keys[i], fmt.Sprint("order-", i)))
	})
	s.keys = s.keys[s.redemptionCount():]
}

// unusedCode returns a valid code, and never the same one again.
func (s *scene) unusedCode() string {
	if len(s.keys) == 0 {
		s.keys = s.take(gifts, codesPerBatch).Keys
	}

	code := s.keys[0]
	s.keys = s.keys[1:]
	return code
}

func codesCommand(words ...string) []string {
	return append(append([]string{"codes"}, words...), "--keyspace", gifts)
}

// listCodes lists the n codes that are in a state, or all codes for "".
func listCodes(s *scene, keyspace, state string, n int) step {
	route := "GET /v1/keyspaces/" + keyspace + "/codes?limit=10000"
	words := []string{"codes", "list", "--keyspace", keyspace, "--csv"}
	if state != "" {
		route += "&state=" + state
		words = append(words, "--state", state)
	}

	return step{
		items:    n,
		requests: s.pages(route, nil, "codes"),
		command:  words,
		inGo:     func() error { return readAll(s.api.Codes(s.ctx, keyspace, client.CodeQuery{State: state})) },
	}
}

// giftList returns the step for a list that has the same name in all interfaces.
func giftList(s *scene, name string, n int, inGo func() error) step {
	return step{
		items:    n,
		requests: s.pages("GET /v1/keyspaces/"+gifts+"/"+name+"?limit=1000", nil, name),
		command:  codesCommand(name),
		inGo:     inGo,
		script:   script(name, fields{"keyspace": gifts, "limit": 1000}),
	}
}

func listBatches(s *scene) step {
	return giftList(s, "takes", s.batchCount(), func() error { return readAll(s.api.Takes(s.ctx, gifts, "")) })
}

func listLabels(s *scene) step {
	return giftList(s, "labels", s.batchCount(), func() error { return readAll(s.api.Labels(s.ctx, gifts)) })
}

func listRedemptions(s *scene) step {
	return giftList(s, "redemptions", s.redemptionCount(), func() error { return readAll(s.api.Redemptions(s.ctx, gifts, "")) })
}

func verifyCode(s *scene) step {
	code := s.unusedCode()
	return step{
		requests: s.request("POST /v1/codes/verify", fields{"keyspace": gifts, "code": code}),
		command:  codesCommand("verify", code),
		inGo:     func() error { return errOf(s.api.Verify(s.ctx, gifts, code)) },
		script:   script("verify", fields{"keyspace": gifts}, code),
	}
}

func redeemCode(s *scene) step {
	code, order := s.unusedCode(), s.word()
	return step{
		requests: s.request("POST /v1/codes/redeem", fields{"keyspace": gifts, "code": code, "reference": order}),
		command:  codesCommand("redeem", code, "--reference", order),
		inGo:     func() error { return errOf(s.api.Redeem(s.ctx, gifts, code, order)) },
		script:   script("redeem", fields{"keyspace": gifts}, code, order),
	}
}

func undoRedemption(s *scene) step {
	code, order := s.unusedCode(), s.word()
	check.NoError(s.t, errOf(s.api.Redeem(s.ctx, gifts, code, order)))
	return step{
		requests: s.request("POST /v1/codes/undo", fields{"keyspace": gifts, "code": code, "reference": order}),
		command:  codesCommand("undo", code, "--reference", order),
		inGo:     func() error { return errOf(s.api.Undo(s.ctx, gifts, code, order)) },
		script:   script("undo", fields{"keyspace": gifts}, code, order),
	}
}

func revokeCode(s *scene) step {
	code := s.unusedCode()
	return step{
		requests: s.request("POST /v1/codes/revoke", fields{"keyspace": gifts, "code": code}),
		command:  codesCommand("revoke", code, "--yes"),
		inGo:     func() error { return errOf(s.api.RevokeCode(s.ctx, gifts, code)) },
		script:   script("revoke_code", fields{"keyspace": gifts}, code),
	}
}

func revokeBatch(s *scene) step {
	id := s.take(gifts, s.size).Take
	return step{
		requests: s.request("POST /v1/codes/revoke", fields{"keyspace": gifts, "take": id}),
		command:  codesCommand("revoke", "--take", id, "--yes"),
		inGo:     func() error { return errOf(s.api.RevokeTake(s.ctx, gifts, id)) },
		script:   script("revoke_take", fields{"keyspace": gifts}, id),
	}
}

func updateBatch(s *scene) step {
	id, ttl := s.take(gifts, s.size).Take, time.Duration(1+s.random.IntN(1000))*time.Hour
	return step{
		requests: s.request("PATCH /v1/keyspaces/"+gifts+"/takes/"+id, fields{"ttl": ttl.String()}),
		command:  codesCommand("update", "--take", id, "--ttl", ttl.String()),
		inGo:     func() error { return errOf(s.api.UpdateTake(s.ctx, gifts, id, client.TakeChanges{TTL: ttl})) },
	}
}

func redeemFile(s *scene) step {
	var requests []request
	table := []byte("code,reference\n")
	for range s.size / 10 {
		one := redeemCode(s).requests[0]
		requests = append(requests, one)
		table = fmt.Appendf(table, "%s,%s\n", one.Body["code"], one.Body["reference"])
	}

	return step{
		items:    len(requests),
		requests: requests,
		command:  codesCommand("redeem", "--from-file", s.file(".csv", table)),
	}
}

func issueCodes(s *scene) step {
	n, label := s.keyCount(), s.word()
	return step{
		items:    n,
		requests: s.pages("POST /v1/keys", fields{"keyspace": gifts, "count": n, "label": label}, "keys"),
		command:  codesCommand("issue", "-n", strconv.Itoa(n), "--label", label),
		inGo: func() error {
			return errOf(s.api.Take(s.ctx, gifts, n, client.WithTerms(client.CodeTerms{Label: label})))
		},
		script: script("take", fields{"keyspace": gifts, "label": label}, n),
	}
}
