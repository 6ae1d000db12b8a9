package lifecycle

import (
	"fmt"
	"strings"
)

// waitsForInit is a suffix that makes the initial nodes agree on the setting --auto-init. These nodes found a
// cluster only if they all report the same list of initial nodes. A node without --auto-init appends the suffix to
// its list (see FoundingTerms), so its list differs from that of a node with the flag. Without the flag, a new
// cluster issues no keys until an admin initializes it.
//
// The wording does not describe that purpose, but must not change, because nodes of 0.14.0 compare it too.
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
