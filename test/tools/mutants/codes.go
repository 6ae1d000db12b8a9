package main

// redemptions are bugs against promise P11.
var redemptions = []bug{
	{
		name:    "code-redeemed-too-often",
		words:   "a code without a use left is redeemed",
		edits:   []edit{{"fsm/internal/core/codes/rows.go", "	case usesLeft(batch, use) == 0:\n", "	case use.Redemptions > batch.Uses:\n"}},
		profile: "kills",
	},
	{
		name:    "code-redeemed-early",
		words:   "a code is redeemed before the start of its batch",
		edits:   []edit{{"fsm/internal/core/codes/rows.go", "	case clock < batch.NotBefore:\n", "	case false:\n"}},
		profile: "kills",
	},
	{
		name:    "reference-forgotten",
		words:   "the repeat of a redemption counts as a new one",
		edits:   []edit{{"fsm/internal/core/codes/table.go", "	if earlier != nil {\n		change.Time", "	if false {\n		change.Time"}},
		profile: "kills",
	},
	{
		name:    "undone-reference-redeems",
		words:   "a redemption that was undone succeeds when it is repeated",
		edits:   []edit{{"fsm/internal/core/codes/table.go", "		return pb.Code_REDEMPTION_UNDONE\n", "		return pb.Code_OK\n"}},
		profile: "kills",
	},
	{
		name:    "code-verified-locally",
		words:   "a follower verifies a code without asking the leader",
		edits:   []edit{{"cluster/codes.go", "n.Codes(ctx, Linearizable, space)", "n.Codes(ctx, Local, space)"}},
		profile: "partitions",
	},
	{
		name:    "restore-revives-codes",
		words:   "a restore forgets the redemptions since the backup",
		edits:   []edit{{"fsm/internal/admin/restore/codes.go", "	if err := f.copyCurrent(t); err != nil {\n		return err\n	}\n", "	if true {\n		return f.copyBackup(t)\n	}\n"}},
		profile: "restores",
	},
	{
		name:    "recovery-keeps-redeeming",
		words:   "a key space redeems after a recovery, which may have lost redemptions",
		edits:   []edit{{"fsm/recover.go", "	m.codes.SuspendAll()\n", ""}},
		profile: "recoveries",
	},
}
