//go:build linux

package vm

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// blocksOf returns a page's code blocks in a language, by heading.
func blocksOf(t *testing.T, page, language string) map[string][]string {
	block := regexp.MustCompile("(?ms)^```" + language + "\n(.*?)^```")
	blocks := map[string][]string{}
	for section := range strings.SplitSeq(read(t, page), "\n## ") {
		heading, text, _ := strings.Cut(section, "\n")
		blocks[heading] = nil
		for _, match := range block.FindAllStringSubmatch(text, -1) {
			blocks[heading] = append(blocks[heading], match[1])
		}
	}
	return blocks
}

// session makes the shells of all commands one: each gets the variables and functions of the last.
const session = `
	touch session
	source session
	trap '{ export -p; declare -f; } >session' EXIT
	set -eo pipefail
`

// inSession runs commands in the admin's shell, outside the guests. The error contains their output.
func inSession(dir, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience)
	defer cancel()

	cmd := exec.CommandContext(ctx, "bash", "-c", session+script)
	cmd.Dir, cmd.WaitDelay = dir, time.Minute
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w\n%s", err, out)
	}
	return strings.TrimSpace(string(out)), err
}
