package cli

import (
	"io"
	"os"
	"strings"
)

// isScripted reports whether a script, rather than a person, started the command. A script's stdin can be a terminal
// too, so isScripted checks the variables CI and KGS_NO_PROMPT, and then the process group.
//
// When a person types a command, the shell makes that command the leader of a new process group, and puts the group in
// the terminal's foreground. A command in a script stays in the script's group, so it is not the leader.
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
