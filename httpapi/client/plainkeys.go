package client

import "strings"

// plainKeys holds the fields of the response to a request for keys.
type plainKeys struct {
	Keyspace, Receipt string
	Keys              []string // they share one string
}

// decodePlainKeys is a fast path that decodes the response to a request for keys. It accepts only the exact bytes that
// nodes write, and reports false for any other JSON. encoding/json would take several times as long as the node needs
// to generate the keys.
func decodePlainKeys(body []byte) (plainKeys, bool) {
	text, starts := strings.CutPrefix(string(body), `{"keyspace":"`)
	text, ends := strings.CutSuffix(text, "\"}\n")
	space, text, _ := strings.Cut(text, `","keys":["`)
	list, receipt, ok := strings.Cut(text, `],"receipt":"`)
	length := strings.IndexByte(list, '"')
	step := length + len(`","`)
	count := (len(list) + len(`,"`)) / step
	if !starts ||
		!ends ||
		!ok ||
		length < 0 ||
		len(list)+len(`,"`) != count*step ||
		strings.Count(list, `"`) != 2*count-1 ||
		strings.Contains(list, `\`) ||
		strings.ContainsAny(space+receipt, `"\`) {
		return plainKeys{}, false
	}

	keys := make([]string, count)
	for i := range keys {
		rest := list[i*step:]
		keys[i] = rest[:length]
		if i < count-1 && rest[length:length+3] != `","` || rest[length] != '"' {
			return plainKeys{}, false
		}
	}
	return plainKeys{Keyspace: strings.Clone(space), Receipt: strings.Clone(receipt), Keys: keys}, true
}
