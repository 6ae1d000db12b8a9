package oracle

import "testing"

func TestReplaysOfKeys(t *testing.T) {
	back := giveBack(2, 3, "r", "b")
	recovery := req(4, 4, Op{Kind: Recover})
	newReceipt := retry(8, 9)
	newReceipt.GotReceipt = "after the recovery"
	revoke := func(codes ...string) Op { return req(2, 3, Op{Kind: Exclude, Keys: codes, RevokeIssued: true}) }

	judge(t, Idempotent, []judgement{
		{"before a return", "", []Op{job, retry(1, 2), giveBack(4, 5, "r", "b")}},
		{"during a return", "", []Op{job, back, retry(3, 9)}},
		{"after a return", "a replay after return", []Op{job, back, retry(8, 9)}},
		{"after a refused return", "", []Op{job, refused("not_returnable", back), retry(8, 9)}},
		{"after a return by the key's earlier holder", "", []Op{job, giveBack(2, 3, "q", "b"), retry(8, 9)}},
		{"after a return and a restore", "a replay after return", []Op{job, back, restore(5, 6, "f"), retry(8, 9)}},
		{"after a return and a recovery", "a replay after return", []Op{job, back, recovery, newReceipt}},
		{"after a return, a recovery and a restore", "", []Op{job, back, recovery, restore(5, 6, "f"), newReceipt}},

		{"refused after a return", "", []Op{job, back, refused("keys_returned", retry(8, 9))}},
		{"refused after an unknown return", "", []Op{job, unknown(back), refused("keys_returned", retry(8, 9))}},
		{"refused without a return", "nobody has returned", []Op{job, refused("keys_returned", retry(8, 9))}},
		{"refused before the return", "nobody has returned", []Op{job, refused("keys_returned", retry(1, 1)), back}},

		{"refused after all codes were revoked", "", []Op{job, revoke("a", "b"), refused("code_revoked", retry(8, 9))}},
		{"refused after one code was revoked", "not all of its codes", []Op{job, revoke("a"), refused("code_revoked", retry(8, 9))}},
		{"refused after a lost answer and a revocation", "", []Op{unknown(job), revoke("a", "b"), refused("code_revoked", retry(8, 9))}},
		{"refused after a lost answer", "not all of its codes", []Op{unknown(job), refused("code_revoked", retry(8, 9))}},
	})
}

func TestOnlyARecoveryGivesARetryNewKeysOfASmallKeySpace(t *testing.T) {
	rules := Rules{IsSmall: func(keyspace string) bool { return keyspace == "pins" }}
	between := func(keyspace string, event Kind) bool {
		first := req(1, 2, Op{Kind: Take, Keyspace: keyspace, GotKeys: []string{"a"}})
		retry := req(5, 6, Op{Kind: Take, Keyspace: keyspace, GotKeys: []string{"b"}})
		return rules.undoneBetween([]Op{first, req(3, 4, Op{Kind: event}), retry}, &first, &retry)
	}

	if !between("pins", Recover) {
		t.Error("new keys after a recovery count as a fault")
	}
	if between("large", Recover) || between("pins", Restore) || between("pins", Get) {
		t.Error("new keys pass in a large key space, or without a recovery")
	}
}
