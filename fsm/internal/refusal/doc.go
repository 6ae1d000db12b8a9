// Package refusal builds the results of refused commands.
//
// The state machine stores each refusal, so that a retry gets the same answer. The refusal's text therefore becomes
// part of the state that the nodes compare by hash, and must be the same on every node. Changing a text needs a new
// command set. testdata/texts.txt pins the texts.
//
// # Adding a refusal
//
// A refusal is the result of a command that was committed but had no effect. Its text is declared once, in step 2.
// After step 1, make test names each of steps 2, 3, 5 and 6 that is missing.
//
//  1. Give it a number: a Code in fsm/pb/command.proto, then make proto.
//  2. Give it a text: a line in fsm/errors.go: ErrLinkLocked = newRefusal(pb.Code_LINK_LOCKED, "the link is
//     locked").
//  3. Give it a status and an error code: a line in httpapi/internal/web/problem/kinds.go: LinkLocked =
//     kindOf(fsm.ErrLinkLocked, http.StatusConflict, "link_locked"). The text becomes the title, unless you add
//     .titled(...). To reuse an existing error code, add a row to otherErrors in errors.go of that package instead,
//     and skip step 6.
//  4. Refuse: refusal.New in the package of the table, and the same decision in test/refmodel. KGS_UPDATE=1 go test
//     ./fsm/internal/refusal pins its detail. If a released command can now be refused, that needs a new command
//     set.
//  5. Say which routes send it: their x-codes in httpapi/internal/openapi/openapi.yaml.
//  6. Generate the rest: make reference writes docs/reference/errors.md and httpapi/client/error_codes.go.
//
// The TypeScript and Python clients pass any error code on. A few refusals need more:
//
//   - If the leader returns it as the error of an RPC, and not in a result, it also needs a new number in
//     wireErrors in cluster/internal/core/failure/wire.go.
//   - If a well-formed request of the simulation can get it, it also needs its reason in test/sim/wire/grounds.go.
//   - If Shlink has an error of its own for it, it also needs a row in
//     httpapi/internal/shortener/shlink/problem.go.
//   - If the command line should give advice, it also needs a line in cmd/kgs/internal/terminal/remote/advice.go.
//   - If the web UI should use other words, it also needs a line in httpapi/internal/ui/static/problem.js.
//
// If only a handler refuses, declare the kind with newKind in step 3, and continue with step 5.
//
// Front ends must not parse a problem's detail, because anybody may reword it. Refuse one field with
// problem.Field("title").Invalidf(...), and give any other fact that a front end needs a member.
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package refusal
