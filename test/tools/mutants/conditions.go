package main

// conditions are fields of requests that are ignored.
var conditions = []bug{
	{
		name:    "if-version-ignored",
		words:   "a change that was meant for another version of a link is made",
		edits:   []edit{{"fsm/internal/shortener/linktable/change.go", "version != nil && *version != link.Version:", "false:"}},
		profile: "kills",
	},
	{
		name:    "if-version-dropped",
		words:   "the front end does not pass if_version on",
		edits:   []edit{{"httpapi/internal/shortener/linkjson/decode.go", "	update.IfVersion = version\n", ""}},
		profile: "kills",
	},
	{
		name:    "deletion-without-version",
		words:   "the front end deletes a link whatever its version",
		edits:   []edit{{"httpapi/internal/shortener/links/links.go", `	if !c.QueryParams().Has("if_version") {`, "	if true {"}},
		profile: "kills",
	},
	{
		name:    "not-before-kept",
		words:   "an edit does not change when a link begins to work",
		edits:   []edit{{"fsm/internal/shortener/linktable/change.go", "	schema.Patch(&link.NotBefore, op.NotBefore)\n", ""}},
		profile: "kills",
	},
	{
		name:    "password-dropped",
		words:   "the front end creates a link without its password",
		edits:   []edit{{"httpapi/internal/shortener/linkjson/decode.go", ",\n			PasswordHash: strictjson.Value(f.hash),\n", ",\n"}},
		profile: "kills",
	},
	{
		name:    "found-link-created",
		words:   "the front end does not pass find_if_exists on",
		edits:   []edit{{"httpapi/internal/shortener/linkjson/decode.go", "FindIfExists: strictjson.Value(f.FindIfExists),", ""}},
		profile: "kills",
	},
	{
		name:    "receipt-not-required",
		words:   "a key space that requires receipts does without",
		edits:   []edit{{"fsm/internal/core/keytable/bind.go", "if settings.RequireReceipt ||", "if settings == nil ||"}},
		profile: "kills",
	},
	{
		name:  "restriction-refuses-returns",
		words: "a restricted key space takes no keys back",
		edits: []edit{{"fsm/internal/core/keytable/quarantine.go", "	if tier.row.Redeemable {\n", "	if tier.row.Redeemable || tier.row.Restricted {\n"}},
		pkg:   "./fsm",
		run:   "TestEveryFieldAgainstModel",
	},
	{
		name:    "blocklist-ignored",
		words:   "the leader issues keys with blocked words",
		edits:   []edit{{"cluster/keyspaces.go", "	op = proto.CloneOf(op)\n", "	op = proto.CloneOf(op)\n	op.Keyspace.Blocklist = nil\n"}},
		profile: "kills",
	},
	{
		name:    "used-domain-deleted",
		words:   "a domain that has links is deleted",
		edits:   []edit{{"fsm/internal/shortener/domains/domains.go", "	case row.Links > 0:\n", "	case false:\n"}},
		profile: "kills",
	},
}

// syncs are missing, and only a power loss at one instant would show it.
var syncs = []bug{
	{
		name:  "received-snapshot-not-synced",
		words: "a snapshot from the leader is never synced",
		edits: []edit{
			{"cluster/internal/storage/snapshots/received.go", " f.Sync(),", ""},
			// Pebble's wrapper syncs in Close.
			{"cluster/internal/storage/snapshots/received.go", "	f = vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: bytesPerSync})\n", ""},
			{"cluster/internal/storage/snapshots/sink.go", " k.file.Sync(),", ""}},
		pkg:     "./cluster/internal/storage/snapshots",
		run:     "TestAPowerLossNeverLeavesANoteWithoutItsStream",
		profile: "writes",
	},
	{
		name:  "replaced-file-not-synced",
		words: "the identity and the notes of snapshots are renamed into place without a sync",
		edits: []edit{{"cluster/internal/storage/disk/files.go", "	err = errors.Join(err, f.Sync(), f.Close())\n", "	err = errors.Join(err, f.Close())\n"}},
	},
	{
		name:  "rename-not-synced",
		words: "their directories are not synced afterwards",
		edits: []edit{{"cluster/internal/storage/disk/files.go", "	return SyncDir(fs, fs.PathDir(path))\n", "	return nil\n"}},
	},
	{
		name:  "pointer-not-synced",
		words: "the file that names the current state is not synced",
		edits: []edit{{"store/pointer.go", "		err = f.Sync()\n", ""}},
	},
	{
		name:  "switch-not-synced",
		words: "the switch to a restored state is not synced",
		edits: []edit{{"store/pointer.go", "	return true, syncDir(fsys, dir)\n", "	return true, nil\n"}},
	},
}
