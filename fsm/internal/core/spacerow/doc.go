// Package spacerow interprets the rows of the table keyspaces.
//
// A key space has one tier for each length of its keys, and each tier has one row. The rows share the name of
// the key space, and a tier with longer keys has a higher id. The first row has the counts for the whole key
// space, and the last row has the current settings. Package
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] explains the other fields.
//
// The package also corrects keys that people have typed. [Folding] converts a key to its canonical case, and
// [Speller] corrects look-alike characters, such as an O that was typed for a 0.
//
// # Adding a setting of a key space
//
// To see all places that an existing setting touches, run "git grep -iE 'no.?leading.?zero'" (a setting that
// never changes) or "git grep -i retired" (a setting that can change). Once step 1 is done, "make test" fails if
// any of steps 3 to 5 is missing. For a boolean setting, the tests also notice if the API or a client drops the
// setting (steps 7 and 8).
//
//  1. Define it: Keyspace in fsm/pb/rows.proto, then make proto.
//  2. Name the command set that introduces it: fsm/cmdset, and a case in Needs for each command that holds a key
//     space, in fsm/version.go.
//  3. Let new rows inherit it: Inherit in fsm/internal/core/spacerow/settings.go. Creation, growth and the merge of
//     a backup all use it.
//  4. Compare it when the key space is created again: differences in fsm/internal/core/keytable/conflict.go.
//  5. Prove it: CopySettings, hasSettings and its effect in test/refmodel, and random values in withRareFields in
//     fsm/world_rare_test.go.
//  6. Give it its effect: usually in fsm/internal/core/keytable, and a user in test/sim.
//  7. Accept it: httpapi/internal/core/keys/create.go.
//  8. Show it: cluster/internal/core/keyrequests/usage.go, httpapi/internal/core/keys/keyspaces.go, and
//     httpapi/internal/openapi/openapi.yaml.
//  9. Give users access: httpapi/client/keyspaces.go, httpapi/typescript/src/keyspaces.ts,
//     httpapi/python/src/kgs_client/_keyspaces.py and cmd/kgs/keyspace.go. For the web UI, in
//     httpapi/internal/ui/static, change the form in index.html, keyspace-create.js and keyspace-details.js.
//  10. Document it: docs/keyspaces.md, make reference.
//
// Some cases need more:
//
//   - If it changes which strings are keys, it also needs a field of Space in fsm/keyspace/space.go, and a line in
//     Space in fsm/internal/core/spacerow/spacerow.go, in fsm.SetSpace and in formOf in
//     httpapi/internal/core/keys/growth.go. Add it to FormOf in cmd/kgs/internal/admin/keyfile/form.go, and to ID in
//     fsm/internal/core/reported/reported.go. A key space without the setting must keep its ID, which is stored.
//   - If it can change later, it also needs an optional field of UpdateKeyspace with its case in Needs, Update in
//     fsm/internal/core/keytable/grow.go, and decodeKeyspaceChange in httpapi/internal/core/keys/keyspaces.go. Read
//     it from the row of the last tier (a key space has one tier for each key length).
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package spacerow
