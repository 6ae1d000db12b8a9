// Package shelltext writes the commands in messages so that a user can paste them into a shell.
package shelltext

import (
	"path/filepath"
	"strings"
)

// Join returns a line that a shell splits into these words.
func Join(words ...string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:="

	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = word
		if word == "" || strings.Trim(word, safe) != "" {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// DataDirFlag returns the flag --data-dir for dir. The path is absolute, because the user's shell
// need not have the working directory of the node.
func DataDirFlag(dir string) string {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	return Join("--data-dir", dir)
}

// FillDataDir puts dir into the commands of a message. The lower layers do not know the data
// directory, so they write "--data-dir DIR".
func FillDataDir(message, dir string) string {
	return strings.ReplaceAll(message, "--data-dir DIR", DataDirFlag(dir))
}
