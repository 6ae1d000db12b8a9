// Package linktable applies the commands that create, change, visit and delete links. It maintains the tables
// links, link_tags, link_expiry and owners. It also reports each change to the parts of the state machine that
// depend on links, such as the indexes.
//
// A deleted link leaves a tombstone: a row that keeps its key reserved. The key gets no new link unless an admin
// restores one. Only the goroutine that applies log entries may use a Table.
//
// # A used visit stays used
//
// Link.Visits counts the visits toward the link's visit limit. From command set 21 on (a version of the log's
// commands), that count never falls, with one exception: if a link has no limit and an edit adds one, the count
// starts at 0. In particular, the count survives these changes:
//
//   - Removing the link's limit.
//   - Deleting the link. The tombstone keeps the count.
//   - Undoing an earlier edit (an update with UpdateLink.allow_expired), even if that brings back a removed limit.
//   - Restoring a deleted link. The link gets the tombstone's count or the count in the command, whichever is higher.
//   - Restoring a backup. Each link gets the cluster's count or the backup's, whichever is higher (package restore).
//
// For example, a one-time link is backed up, visited and deleted. No matter how the link is restored, it stays used
// up. Only the loss of log entries in a disaster can make the cluster forget a visit.
//
// # Adding a field of a link
//
// For an example of most of these steps, run git grep -iE 'forward_?query'.
//
//  1. Add the field to Link in fsm/pb/rows.proto, and as an optional field to UpdateLink in fsm/pb/command.proto.
//     Then run make proto.
//  2. Name the command set (the version of the log's commands) that introduces the field. Add a constant in
//     fsm/cmdset, and cases for CreateLink and UpdateLink in Needs in fsm/version.go.
//  3. Encode the field in AppendLink in fsm/internal/codec/encode.go, which drops any field that it does not know.
//     Adding the field to decodeLink in fsm/internal/codec/decode.go is optional, and only makes decoding faster.
//  4. Let an update change the field, in fsm/internal/shortener/linktable/change.go.
//  5. Decide whether two links that differ in the field are equivalent for find_if_exists, the option that returns
//     an existing link instead of creating one. If they are not, change isEquivalent and fingerprintKey in
//     fsm/internal/shortener/urlindex/fingerprint.go. A link without the field must keep its fingerprint, the hash
//     of its settings.
//  6. Test the field. Give it the same effects in the reference model, in test/refmodel/links.go and
//     test/refmodel/links_load.go. Give it random values in fsm/world_values_test.go and
//     fsm/world_commands_test.go.
//  7. Accept the field in requests. Change appendCommon, Check, NewLink and Changes in
//     httpapi/internal/shortener/linkjson/decode.go, and isRequested in httpapi/internal/shortener/links/batch.go.
//  8. Show the field in responses. Change Link, New and hasOptionalFields in
//     httpapi/internal/shortener/linkjson/encode.go, and the schemas in httpapi/internal/openapi/openapi.yaml.
//  9. Add the field to the clients. Change NewLink, LinkChange and Link in httpapi/client/links.go, and the types
//     in httpapi/typescript/src/types.ts and httpapi/python/src/kgs_client/_types.py. Adding the field to
//     decodePlainLink in httpapi/client/plainlink.go is optional, and only makes decoding faster.
//  10. Add flags and output for the field to cmd/kgs/links.go. For the web UI, in httpapi/internal/ui/static,
//     change link-fields.js, link-form.js, link-edit.js and link-details.js, and add a label to problem.js. Also add
//     the field to the list settings in link-undo.js. Otherwise undoing a deletion loses the field.
//  11. Make the field survive an export and an import. Export it in cmd/kgs/links_export.go. In httpapi/linkfile,
//     change fields.go, draft.go, ownMembers, origins and hashLink. In cmd/kgs/internal/shortener/importer, change
//     overwrite.go and linkOfBackup. In the web UI, change export.js, import-preview.js and import-run.js.
//  12. Document the field in docs/shortener/links.md and docs/shortener/import-export.md, and run make reference.
//
// Some cases need more:
//
//   - If the field decides whether the link redirects, change Unusable in fsm/internal/schema/link.go. Also add a
//     refusal (see package refusal), and a link state in fsm/internal/shortener/lists/filter.go.
//   - If the field changes the redirect, change httpapi/internal/shortener/redirect.
//   - If bulk updates should set the field, change httpapi/internal/shortener/links/bulk_actions.go and
//     httpapi/client/bulk.go.
//   - If the API of the Shlink shortener has the same field, change httpapi/internal/shortener/shlink/shorturls.go.
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package linktable
