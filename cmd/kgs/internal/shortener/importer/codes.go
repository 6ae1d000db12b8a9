package importer

import "fmt"

// undoAdvice says how to undo an import that has given links new keys. If others have aliases,
// it offers no command that deletes all, because a deleted alias stays used.
func (r *reporter) undoAdvice(salt string) string {
	const advice = "before you import the file again with its short codes, delete the links that got new keys, or they and their visits exist twice"
	if r.aliases > 0 {
		return advice + ": use 'kgs links delete KEY...', and spare those with an alias"
	}
	pipe := "| cut -f1"
	if r.json {
		pipe = "| jq -r .short_url"
	}
	if salt != "" {
		pipe = "--idempotency-key " + salt + " " + pipe
	}
	return fmt.Sprintf("%s; to undo the import, repeat this command within 24 hours, followed by '%s | xargs kgs links delete' and your flags for address and token", advice, pipe)
}
