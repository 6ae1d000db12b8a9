// Package plainkeys decodes the response to a request for keys. encoding/json would take several times as long as the
// node needs to make the keys.
package plainkeys

import "strings"

// Response holds the fields of a response.
type Response struct {
	Keyspace, Receipt string
	Keys              []string // they share one string
}

// Decode decodes a response in exactly the form that nodes write, and reports false for any other.
func Decode(body []byte) (Response, bool) {
	text, starts := strings.CutPrefix(string(body), `{"keyspace":"`)
	text, ends := strings.CutSuffix(text, "\"}\n")
	space, text, _ := strings.Cut(text, `","keys":["`)
	list, receipt, ok := strings.Cut(text, `],"receipt":"`)
	length := strings.IndexByte(list, '"')
	step := length + len(`","`)
	count := (len(list) + len(`,"`)) / step
	if !starts || !ends || !ok || length < 0 || len(list)+len(`,"`) != count*step ||
		strings.Count(list, `"`) != 2*count-1 || strings.Contains(list, `\`) || strings.ContainsAny(space+receipt, `"\`) {
		return Response{}, false
	}
	keys := make([]string, count)
	for i := range keys {
		rest := list[i*step:]
		if keys[i] = rest[:length]; i < count-1 && rest[length:length+3] != `","` || rest[length] != '"' {
			return Response{}, false
		}
	}
	return Response{Keyspace: strings.Clone(space), Receipt: strings.Clone(receipt), Keys: keys}, true
}
