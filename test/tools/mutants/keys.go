package main

// keys are bugs in exclusions and standalone key spaces (P1), and in the counters (P14).
var keys = []bug{
	{
		name:    "lease-ignores-exclusions",
		words:   "a lease grants excluded keys",
		edits:   []edit{{"fsm/internal/core/keytable/filter.go", "(tr.blocklist != nil || tr.exclusions() != nil)", "tr.blocklist != nil"}},
		profile: "graceful",
	},
	{
		name:    "exclusion-keeps-buffer",
		words:   "excluded keys stay in the leader's buffer",
		edits:   []edit{{"cluster/internal/core/issuer/giveback.go", "	if is.holdsAny(b, space, keys) {\n", "	if false {\n"}},
		profile: "graceful",
	},
	{
		name:  "alias-stays-in-buffer",
		words: "a buffered key that the leader has released for an alias can still be taken",
		edits: []edit{{"cluster/internal/core/keybuf/chunks.go", "	*cs = slices.Replace(*cs, at, at+1, rest...)\n", "	_, _ = at, rest\n"}},
		pkg:   "./cluster/internal/core/issuer",
		run:   "TestAnAliasLeavesTheBufferWhileCallersTakeKeys",
	},
	{
		name:  "claim-leaves-front-open",
		words: "an alias above the high-water mark changes the order of an entry's writes",
		edits: []edit{{"fsm/internal/core/keytable/aliases.go", "	unused := tr.unused() //", "	//"},
			{"fsm/internal/core/keytable/aliases.go", "&& unused.Remove(run)", "&& tr.unused().Remove(run)"}},
		pkg: "./fsm",
		run: "TestEntriesOfEarlierVersions",
	},
	{
		name:    "maybe-issued-dropped",
		words:   "the front end does not say which excluded keys may have been issued",
		edits:   []edit{{"httpapi/internal/core/keys/exclude.go", "respond.List(report.MaybeIssued,", "respond.List(report.MaybeIssued[:0],"}},
		profile: "graceful",
	},
	{
		name:    "standalone-ignores-name",
		words:   "two standalone key spaces of one form issue the same sequence",
		edits:   []edit{{"fsm/internal/core/keytable/create.go", "		fmt.Fprintf(mac, \" %s\", row.Name)\n", ""}},
		profile: "graceful",
	},
	{
		name:  "retirement-loses-buffers",
		words: "the leader drops the keys in its buffers when it retires a key space",
		edits: []edit{{"cluster/internal/core/writes/burn.go", "	if err := l.Issuer.Release(",
			"	if propose.Retires(cmd) {\n	} else if err := l.Issuer.Release("}},
		profile: "graceful",
	},
	{
		name:    "burn-not-counted",
		words:   "keys that a floor or a recovery burns count as issued",
		edits:   []edit{{"fsm/internal/core/keytable/counts.go", "	tr.tally().Burned += run.Len()\n", ""}},
		profile: "recoveries",
	},
	{
		name:    "issued-keys-lag",
		words:   "keys count as left until the leader reports them to the log",
		edits:   []edit{{"cluster/internal/core/keyrequests/usage.go", "	return min(sinceReport, gone)\n", "	return min(sinceReport, gone, 0)\n"}},
		profile: "graceful",
	},
	{
		name:    "old-buffer-is-left",
		words:   "the buffer of a dead leader counts as left just after the election",
		edits:   []edit{{"cluster/internal/core/keyrequests/usage.go", "	tiers = withoutOldBuffer(tiers, m.AppliedTerm())\n", ""}},
		pkg:     "./cluster/internal/core/keyrequests",
		run:     "TestP14_AnOldBuffer",
		profile: "kills",
	},
}
