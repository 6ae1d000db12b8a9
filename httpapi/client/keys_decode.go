package client

import "strings"

// decodePlain decodes a response in exactly the form that nodes write, and reports false for any other. The keys share
// one string. encoding/json would take several times as long as the node needs to make them.
func (k *Keys) decodePlain(body []byte) bool {
	text, starts := strings.CutPrefix(string(body), `{"keyspace":"`)
	text, ends := strings.CutSuffix(text, "\"}\n")
	space, text, _ := strings.Cut(text, `","keys":["`)
	list, receipt, ok := strings.Cut(text, `],"receipt":"`)
	length := strings.IndexByte(list, '"')
	step := length + len(`","`)
	count := (len(list) + len(`,"`)) / step
	if !starts || !ends || !ok || length < 0 || len(list)+len(`,"`) != count*step ||
		strings.Count(list, `"`) != 2*count-1 || strings.Contains(list, `\`) || strings.ContainsAny(space+receipt, `"\`) {
		return false
	}
	keys := make([]string, count)
	for i := range keys {
		rest := list[i*step:]
		if keys[i] = rest[:length]; i < count-1 && rest[length:length+3] != `","` || rest[length] != '"' {
			return false
		}
	}
	k.Keyspace, k.Keys, k.Receipt = strings.Clone(space), keys, strings.Clone(receipt)
	return true
}
