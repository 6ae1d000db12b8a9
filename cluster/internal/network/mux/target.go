package mux

import "strings"

// A target says whom to dial: ID@HOST:PORT for the node with this id, or HOST:PORT for
// whichever node answers there. It is a string because raft's transport and the RPC client keep
// their connections by address, and must not use the connection to one node for another.

// At returns the target for the node with this id at addr.
func At(id, addr string) string { return id + "@" + addr }

// Split returns the parts of a target. id is "" if any node may answer.
func Split(target string) (id, addr string) {
	if id, addr, ok := strings.Cut(target, "@"); ok {
		return id, addr
	}
	return "", target
}
