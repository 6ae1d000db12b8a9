package oracle

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Names are the links that Sweep wants to know of: each that a client ever asked for.
func Names(h *History, r Rules) []string {
	links := pastOf(effects(h.Ops(), r)).links
	for _, op := range h.Ops() {
		if op.Kind == Create && op.Alias != "" && op.Limits == "" && links[op.Alias] == nil {
			links[op.Alias] = nil // refused: must be absent
		}
	}
	return slices.Sorted(maps.Keys(links))
}

// ErrNotRead is for Sweep's read: nobody has seen the link on this node. The other nodes are still judged.
var ErrNotRead = errors.New("not read")

// Sweep compares every link as it is on every node, once all is quiet, with what clients
// were told: an acknowledged one has exactly its bytes, a deleted one is gone, one
// of unknown outcome is there or not, but all nodes answer the same (P3, P10). After a
// restore a link is what the backup holds, with what came since.
func Sweep(h *History, r Rules, read func(node, key string) (url string, found bool, err error), nodes []string) []Violation {
	past := pastOf(effects(h.Ops(), r))
	somewhere := map[string]bool{} // URLs of links that may have been made, under keys that nobody was told
	for _, op := range h.Ops() {
		if op.generated() && op.Outcome == Unknown {
			somewhere[op.URL] = true
		}
	}
	var violations []Violation
	for _, key := range Names(h, r) {
		ends := past.end(key)
		var firstNode, firstURL string
		for _, node := range nodes {
			url, found, err := read(node, key)
			if errors.Is(err, ErrNotRead) {
				continue
			}
			if !found {
				url = ""
			}
			text := ""
			switch {
			case err != nil:
				text = fmt.Sprintf("cannot be read: %v", err)
			case !ends[url] && (past.links[key].certain() || !somewhere[url]):
				text = fmt.Sprintf("is %q, want %q (\"\" is not found)", url, slices.Sorted(maps.Keys(ends)))
			case firstNode != "" && url != firstURL:
				text = fmt.Sprintf("is %q, on %s %q", url, firstNode, firstURL)
			}
			if firstNode == "" {
				firstNode, firstURL = node, url
			}
			if text != "" {
				violations = append(violations, Violation{"sweep", fmt.Sprintf("%s on %s %s", key, node, text)})
			}
		}
	}
	return violations
}

// Listed compares a node's list of links, URLs by key, with what clients were told. A link under a key that no
// client knows needs a creation of unknown outcome, and each of those explains only one (P3, P5, P10).
func Listed(h *History, r Rules, node string, listed map[string]string) []Violation {
	all := effects(h.Ops(), r)
	past := pastOf(all)
	unknown := map[string]int{} // creations by URL
	for _, e := range all {
		if e.generated() && e.Outcome == Unknown {
			unknown[e.URL]++
		}
	}
	var violations []Violation
	for _, key := range slices.Sorted(maps.Keys(listed)) {
		url := listed[key]
		switch {
		case past.end(key)[url]:
		case unknown[url] > 0 && !past.links[key].certain():
			unknown[url]--
		default:
			violations = append(violations, Violation{"sweep", fmt.Sprintf("%s lists %s as %q, which no request explains", node, key, url)})
		}
	}
	return violations
}

// certain: somebody was told that the link is, or was, there.
func (w writes) certain() bool {
	return slices.ContainsFunc(w, func(e *effect) bool { return e.Outcome == OK })
}
