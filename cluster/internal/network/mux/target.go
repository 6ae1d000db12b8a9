package mux

import "strings"

// A target is a string that says whom to dial: ID@HOST:PORT for the node with this id, or HOST:PORT for whichever
// node answers there.
//
// The id is part of the string because raft's transport and the RPC client cache their connections by that string.
// So if n2 takes over the address of n1, a call to n2 opens a new connection instead of reusing the one to n1.

// At returns the target for the node with this id at addr.
func At(id, addr string) string { return id + "@" + addr }

// Split returns the parts of a target. id is "" if any node may answer.
func Split(target string) (id, addr string) {
	if id, addr, ok := strings.Cut(target, "@"); ok {
		return id, addr
	}
	return "", target
}
