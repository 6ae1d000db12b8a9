package main

// repairs lose data or disk space when a file is damaged or a backup is restored. The simulation
// does not try them, because it neither repairs a state nor measures a restore.
var repairs = []bug{
	{
		name:  "rewrite-compacts",
		words: "a state that is opened for a rewrite compacts its damaged files",
		edits: []edit{{"store/damage.go", "	p.DisableAutomaticCompactions = true\n", ""}},
		pkg:   "./store",
		run:   "TestRowsOnlyNeverCompacts",
	},
	{
		name:  "draft-opened",
		words: "a damaged manifest takes the state back to the draft of a restore",
		edits: []edit{{"store/state.go", "	if hasRows {\n", "	if false && hasRows {\n"}},
		pkg:   "./store",
		run:   "TestADamagedManifestNeverOpensADraft",
	},
	{
		name:  "damage-forgotten",
		words: "a restart ends the warning about a damaged file",
		edits: []edit{{"store/damage_record.go", "	if exists {\n", "	if false && exists {\n"}},
		pkg:   "./store",
		run:   "TestDamageOutlastsRestartsUntilTheFilesAreIntact",
	},
	{
		name:  "read-error-counts-as-damage",
		words: "a start that fails to read an intact file stops the node for good",
		edits: []edit{{"cluster/permanent.go", "ok && errno != syscall.ENOENT {", "ok && errno == syscall.ENOENT {"}},
		pkg:   "./cluster",
		run:   "TestOnlyDataThatWasReadIsUnusable",
	},
	{
		name:  "restored-size-omits-kept-rows",
		words: "the check of disk space for a restore counts only the rows of the backup",
		edits: []edit{{"fsm/internal/admin/restore/size.go", "	return max(own.DiskBytes-backed.DiskBytes, 0), err\n", "	return 0 * own.DiskBytes, err\n"}},
		pkg:   "./test/cluster/recovery",
		run:   "TestTheRestoredSizeHasTheRowsThatTheClusterAdds",
	},
}
