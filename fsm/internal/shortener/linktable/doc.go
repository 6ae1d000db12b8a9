// Package linktable applies the commands that create, change, visit and delete links. It maintains the tables
// links, link_tags, link_expiry and owners. It also reports each change to the parts of the state machine that
// depend on links, such as the indexes.
//
// A deleted link leaves a tombstone: a row that keeps its key reserved. The key gets no new link unless an admin
// restores one. Only the goroutine that applies log entries may use a Table.
//
// # Adding a field of a link
//
// git grep -iE 'forward_?query' shows most of these places.
//
//  1. Define it: Link in fsm/pb/rows.proto, an optional field of UpdateLink in fsm/pb/command.proto, then make
//     proto.
//  2. Name the command set that introduces it: fsm/cmdset, and cases for CreateLink and UpdateLink in Needs in
//     fsm/version.go.
//  3. Store it: AppendLink in fsm/internal/codec/encode.go, which drops a field that it does not know. decodeLink
//     in fsm/internal/codec/decode.go only needs it for speed.
//  4. Let an update change it: fsm/internal/shortener/linktable/change.go.
//  5. Decide whether it makes two links differ: isEquivalent and fingerprintKey in
//     fsm/internal/shortener/urlindex/fingerprint.go, for find_if_exists. A link without the field must keep its
//     fingerprint.
//  6. Prove it: the same effects in test/refmodel/links.go and test/refmodel/links_load.go, and random values in
//     fsm/world_values_test.go and fsm/world_commands_test.go.
//  7. Accept it: appendCommon, Check, NewLink and Changes in httpapi/internal/shortener/linkjson/decode.go, and
//     isRequested in httpapi/internal/shortener/links/batch.go.
//  8. Show it: Link, New and hasOptionalFields in httpapi/internal/shortener/linkjson/encode.go, and the schemas in
//     httpapi/internal/openapi/openapi.yaml.
//  9. Add it to the clients: NewLink, LinkChange and Link in httpapi/client/links.go, laterFields in
//     httpapi/client/history.go, httpapi/typescript/src/types.ts and httpapi/python/src/kgs_client/_types.py.
//  10. Give users access: flags and output in cmd/kgs/links.go. In httpapi/internal/ui/static: link-fields.js,
//     link-form.js, link-edit.js, link-details.js, and a label in problem.js.
//  11. Let it survive an export and an import: cmd/kgs/links_export.go. In httpapi/linkfile: fields.go, draft.go,
//     ownMembers, origins and hashLink. In cmd/kgs/internal/shortener/importer: overwrite.go and linkOfBackup. In
//     the web UI: export.js, import-preview.js and import-run.js.
//  12. Document it: docs/shortener/links.md, docs/shortener/import-export.md, make reference.
//
// Some cases need more:
//
//   - If it decides whether the link redirects, it also needs Unusable in fsm/internal/schema/link.go, a refusal,
//     and a state in fsm/internal/shortener/lists/filter.go.
//   - If it changes the redirect, it also needs httpapi/internal/shortener/redirect.
//   - If bulk updates should set it, it also needs httpapi/internal/shortener/links/bulk_actions.go and
//     httpapi/client/bulk.go.
//   - If Shlink has the same field, it also needs httpapi/internal/shortener/shlink/shorturls.go.
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package linktable
