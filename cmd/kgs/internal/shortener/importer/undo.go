package importer

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// maxUndoKeys is how many keys the advice names. More go to a file.
const maxUndoKeys = 20

// newKeys counts the links that a run has created with generated keys. An undo deletes only these links. It spares
// the links of earlier runs, and links with an alias, because a deleted alias cannot be used again.
type newKeys struct {
	count      int
	keepsNames bool         // set only if undoAdvice may be called, because an import can have millions of links
	names      bytes.Buffer // one per line
}

func (k *newKeys) add(name string) {
	k.count++
	if k.keepsNames {
		k.names.WriteString(name)
		k.names.WriteByte('\n')
	}
}

// undoAdvice says how to delete the links again.
func (k *newKeys) undoAdvice(connection remote.Connection) string {
	const advice = "before you import the file again with its short codes, delete the links that this run has given new keys, " +
		"or they and their visits exist twice"

	if k.count <= maxUndoKeys {
		names := strings.Join(strings.Fields(k.names.String()), " ")
		if strings.Contains(" "+names, " -") {
			names = "-- " + names // a key would be read as a flag
		}
		return fmt.Sprintf("%s:\n  %s", advice, connection.Command("kgs links delete "+names))
	}

	path, err := k.save()
	if err != nil {
		return fmt.Sprintf("%s; their keys could not be saved: %v", advice, err)
	}
	return fmt.Sprintf("%s:\n  xargs %s -- < %s", advice, connection.Command("kgs links delete"), shelltext.Join(path))
}

// save writes the names to a new file in the temporary directory.
func (k *newKeys) save() (path string, err error) {
	file, err := os.CreateTemp("", "kgs-imported-*.txt")
	if err != nil {
		return "", err
	}

	_, err = file.Write(k.names.Bytes())
	return file.Name(), errors.Join(err, file.Close())
}
