package cli

import (
	"io"
	"os"
	"strings"
)

// isScripted reports whether a script runs the command, although stdin is a terminal.
//
// A shell makes each command that a person types the leader of a new process group, and puts that
// group in the terminal's foreground. The commands of a script stay in the group of the script.
func isScripted(stdin io.Reader) bool {
	if os.Getenv("CI") != "" || isOn(os.Getenv("KGS_NO_PROMPT")) {
		return true
	}

	terminal, isFile := stdin.(*os.File)
	return isFile && hasOtherLeader(terminal)
}

func isOn(value string) bool {
	switch strings.ToLower(strings.TrimSpace(value)) {
	case "", "0", "false", "no", "off":
		return false
	}
	return true
}
