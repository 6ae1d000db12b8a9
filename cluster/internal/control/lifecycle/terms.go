package lifecycle

import (
	"fmt"
	"strings"
)

// waitsForInit keeps the initial nodes from founding a cluster if only some of them have the flag --auto-init.
// (Without the flag, a new cluster issues no keys until an admin initializes it.)
//
// Before founding a cluster, the nodes compare their lists of initial nodes as text. A node without the flag
// appends waitsForInit to its list (see FoundingTerms), so the lists match only if the flags do.
//
// The constant's text is unrelated to this purpose, but must not change, because nodes of 0.15.0 compare it too.
const waitsForInit = " [needs 0.14.0 or later on all nodes]"

// FoundingTerms returns the text on which all initial nodes must agree, given their sorted list.
func FoundingTerms(list string, autoInit bool) string {
	if autoInit || list == "" {
		return list
	}
	return list + waitsForInit
}

// explainTerms says why this node founds no cluster with a peer whose terms differ from this node's.
func explainTerms(peer, theirs, own string) error {
	theirList := strings.TrimSuffix(theirs, waitsForInit)
	ownList, waits := strings.CutSuffix(own, waitsForInit)

	switch {
	case theirList != ownList:
		return fmt.Errorf("%s and this node have different initial clusters (%s and %s): start all initial nodes with the same list",
			peer, theirList, ownList)
	case waits:
		return fmt.Errorf("%s has --auto-init, so it would issue keys without 'kgs cluster init': "+
			"set the flag on all initial nodes or on none", peer)
	}
	return fmt.Errorf("this node has --auto-init, but %s does not: set it on all initial nodes or on none", peer)
}
