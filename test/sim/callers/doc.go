// Package callers searches for sequences of legal requests that break a promise without any fault.
//
// Two callers and an admin send random requests to the front ends of three healthy nodes, one after
// the other, in virtual time. Their key spaces have six digits or so, and often only a few hundred
// keys left. They prefer keys that were just taken, returned, linked or excluded, and keys that are
// about to be issued. They retry old requests at any time. In between, hours or weeks go by, the admin
// restores backups, and leadership moves.
//
// The judges know only what the answers have shown:
//
//   - A key in a successful answer, also in a replayed one, goes to nobody else unless its caller
//     returns it afterwards (P1). Nor does it get somebody else's link, or redirect to one (P4).
//   - No excluded key is issued (P1), and only its holder returns a key (P2).
//   - A link leads to the target that was last acknowledged (P3).
//   - A retry gets the first answer, unless its keys were returned or its codes revoked (P5).
//   - A code is redeemed only while it is valid, at most as often as it has uses, and with its label (P11).
//
// Requests for keys have the form and the judges that they have in package sim: see packages wire and
// oracle. Because no outcome is unknown here, links and codes can be checked at once against exact books.
//
// A seed sends 250 requests, and takes about 0.6 s of CPU time. make test runs 6 seeds, and .ci/run runs 100. A
// failure prints the requests that name the key, and a command that repeats the seed. The suite has no concurrent
// requests, recoveries or failing nodes; package sim has those.
//
//	make callers SEEDS=2000 FROM=100000
//	make mutants ARGS=-callers
package callers
