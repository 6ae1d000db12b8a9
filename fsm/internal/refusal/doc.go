// Package refusal builds the results of refused commands.
//
// The state machine stores each refusal, so that a retry gets the same answer. The refusal's text therefore becomes
// part of the state that the nodes compare by hash, and must be the same on every node. So changing a text needs a
// new command set (a version of the log's commands). A test compares the texts with testdata/texts.txt.
//
// # Adding a refusal
//
// A refusal is the result of a command that was committed but had no effect. After step 1, run make test: it tells
// you which of the steps 2, 3, 5 and 6 are still missing.
//
//  1. Add a Code for the refusal to fsm/pb/command.proto, and run make proto.
//  2. Declare the refusal's text in fsm/errors.go, and nowhere else. For example: ErrLinkPaused =
//     newRefusal(pb.Code_LINK_PAUSED, "the link is paused").
//  3. Give the refusal an HTTP status and an error code in httpapi/internal/web/problem/kinds.go. For example:
//     LinkPaused = kindOf(fsm.ErrLinkPaused, http.StatusNotFound, "link_paused"). The text from step 2 becomes the
//     title of the HTTP error, unless you add .titled(...). To reuse an existing error code, add a row to
//     otherErrors in errors.go of that package instead, and skip step 6.
//  4. Refuse the command with refusal.New, in the package that owns the affected table. Make the same decision in
//     the reference model, test/refmodel. Then run KGS_UPDATE=1 go test ./fsm/internal/refusal, which adds the
//     refusal's detail text to testdata/texts.txt. If a released command can now be refused, that needs a new
//     command set.
//  5. Add the error code to the x-codes of each route that can send it, in httpapi/internal/openapi/openapi.yaml.
//  6. Run make reference, which writes docs/reference/errors.md and httpapi/client/error_codes.go.
//
// The TypeScript and Python clients pass any error code on. A few refusals need more:
//
//   - If the leader returns the refusal as the error of an RPC, and not in a result, give it a new number in
//     wireErrors in cluster/internal/core/failure/wire.go.
//   - If a well-formed request in the simulation tests can be refused in this way, add the reason to
//     test/sim/wire/grounds.go.
//   - If the API of the Shlink shortener has its own error for this case, add a row to
//     httpapi/internal/shortener/shlink/problem.go.
//   - If the command line should give advice, add a line to cmd/kgs/internal/terminal/remote/advice.go.
//   - If the web UI should use other words, add a line to httpapi/internal/ui/static/problem.js.
//
// If only an HTTP handler refuses the request, and not the state machine, start at step 3 and use newKind there.
// Then continue with step 5.
//
// Clients such as the web UI must not parse the detail text of an HTTP error, because that text may be reworded. To
// tell a client which field is wrong, use problem.Field("title").Invalidf(...). Put any other fact that a client
// needs into a JSON member of its own.
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package refusal
