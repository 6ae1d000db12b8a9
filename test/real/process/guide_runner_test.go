package process

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// guide runs the README or a guide as a reader does, in a stand-in for a clone. The language of a code block says
// what happens to it:
//
//	sh      runs in one shell with the others, and must succeed
//	text    each of its lines must be a line of the last sh block's output, in this order
//	console is both: "$ " starts a command, and "..." stands for more output
//	others  are saved if the text before them ends with "as `FILE`:", and otherwise ignored
//
// The ports 8080 to 8084 and 9080 to 9084 become free ones, also as defaults of kgs. 'kgs dev' returns when its cluster
// is ready, as if the reader had opened another terminal. All processes end with the test.
type guide struct {
	page    string
	section string   // regular expression for the start of the headings whose sections run; "": the whole page
	varies  []string // regular expressions for output that differs between runs, such as keys
	replace []string // pairs of old and new text, for what a test cannot have, such as other machines
	leaves  []string // what it may create in the clone outside bin, where it could be in the way of the next guide
	prelude string   // shell commands that run first, such as stand-ins for programs
	omit    []string // headings of sections that are left out, because this machine lacks their tools
	detour  detour
}

// A detour is a section of another page that the guide sends its reader to.
type detour struct {
	page    string
	section string // its heading
	before  string // the heading of the guide at which the reader comes back
}

var (
	codeBlock = regexp.MustCompile("(?ms)(?:as `([^`\n]+)`:\\s+)?^```(\\w*)\n(.*?)^```")
	prompted  = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*.*\n)`)
	usualPort = regexp.MustCompile(`\b[89]08[0-4]\b`)
)

// kgsWrapper stands in for bin/kgs. Its arguments are the binary, and the first ports for HTTP and the cluster.
const kgsWrapper = `#!/bin/sh
[ "$1" = dev ] || exec '%[1]s' "$@"
: >.dev.log
'%[1]s' "$@" --http-port %[2]d --cluster-port %[3]d >.dev.log 2>&1 &
until grep -q 'Ctrl-C stops' .dev.log; do
	kill -0 $! || { cat .dev.log; exit 1; }
	sleep 0.1
done
cat .dev.log
`

func (g guide) run(t *testing.T) {
	for _, program := range []string{"bash", "curl", "make"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	free := ports.Free(t, 10)
	text := movePorts(strings.NewReplacer(g.replace...).Replace(g.read(t)), free)
	dir := fakeClone(t, fmt.Sprintf(kgsWrapper, proc.Binary(t), free[0], free[5]))

	script := fmt.Sprintf("export KGS_ADDR=127.0.0.1:%d TMPDIR='%s'\n%s\n", free[0], t.TempDir(), g.prelude)
	var commands, expected []string // by sh block
	output := func(block int) string { return filepath.Join(dir, fmt.Sprintf(".output-%d", block)) }
	add := func(code, want string) {
		script += fmt.Sprintf("{\n%s} >'%s' 2>&1\n", code, output(len(commands)))
		commands, expected = append(commands, code), append(expected, want)
	}
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		switch file, language, code := block[1], block[2], block[3]; {
		case file != "":
			script += fmt.Sprintf("cat >'%s' <<'END OF FILE'\n%sEND OF FILE\n", file, code)
		case language == "sh":
			add(code, "")
		case language == "console":
			printed := prompted.Split(code, -1)[1:]
			for i, command := range prompted.FindAllStringSubmatch(code, -1) {
				add(command[1], strings.TrimPrefix(strings.TrimSuffix(printed[i], "...\n"), "...\n"))
			}
		case language == "text" && len(commands) > 0:
			expected[len(commands)-1] += code
		}
	}
	if len(commands) == 0 {
		t.Fatalf("%s has no commands", g.page)
	}

	if err := runShell(t, dir, script); err != nil {
		t.Errorf("the last block below failed: %v", err)
	}
	for i, code := range commands {
		got, err := os.ReadFile(output(i))
		if err != nil {
			break // the shell did not get this far
		}
		t.Logf("\n%s--- printed:\n%s", code, got)
		if line := missingLine(g.blur(string(got)), g.blur(expected[i])); line != "" {
			t.Errorf(`the block above did not print %q, want ""`, line)
		}
	}
	g.checkLeftovers(t, dir)
}

// movePorts replaces the ports 8080 to 8084 and 9080 to 9084 by ten free ones.
func movePorts(text string, free []int) string {
	return usualPort.ReplaceAllStringFunc(text, func(port string) string {
		return strconv.Itoa(free[5*(port[0]-'8')+port[3]-'0'])
	})
}

// read returns the page with its detour, and without the sections that are left out. These end at the next heading.
func (g guide) read(t *testing.T) string {
	page := readPage(t, g.page)
	if g.section != "" {
		page = sectionsOf(page, regexp.MustCompile("^(?:"+g.section+")"))
	}
	if g.detour.page != "" {
		page = g.detour.insertInto(t, page)
	}

	for _, heading := range g.omit {
		section := regexp.MustCompile(`(?ms)^##+ ` + regexp.QuoteMeta(heading) + `\n.*?^(##)`)
		if !section.MatchString(page) {
			t.Fatalf("%s has no section %q", g.page, heading)
		}
		page = section.ReplaceAllString(page, "$1")
	}
	return page
}

// sectionsOf returns the sections of a page whose heading matches.
func sectionsOf(page string, heading *regexp.Regexp) (text string) {
	for section := range strings.SplitSeq(page, "\n## ") {
		if heading.MatchString(section) {
			text += "\n## " + section
		}
	}
	return text
}

// insertInto returns the text of a guide with the detour's section in its place.
func (d detour) insertInto(t *testing.T, text string) string {
	section := readSection(t, d.page, d.section)

	heading := "\n## " + d.before + "\n"
	if !strings.Contains(text, heading) {
		t.Fatalf("the guide has no section %q", d.before)
	}
	return strings.Replace(text, heading, section+heading, 1)
}

// readSection returns the text below a heading of the second level, up to the next such heading.
func readSection(t *testing.T, page, heading string) string {
	_, rest, found := strings.Cut(readPage(t, page), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}

	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

func readPage(t *testing.T, name string) string {
	page, err := os.ReadFile("../../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func (g guide) checkLeftovers(t *testing.T, clone string) {
	entries, err := os.ReadDir(clone)
	if err != nil {
		t.Fatal(err)
	}
	allowed := append([]string{"bin", "Makefile"}, g.leaves...)
	for _, entry := range entries {
		if name := entry.Name(); entry.Type() != os.ModeSymlink && name[0] != '.' && !slices.Contains(allowed, name) {
			t.Errorf("%s leaves %s in the clone", g.page, name)
		}
	}
}

// blur replaces what varies by its regular expression.
func (g guide) blur(text string) string {
	for _, pattern := range g.varies {
		text = regexp.MustCompile(pattern).ReplaceAllLiteralString(text, pattern)
	}
	return text
}

// missingLine returns the first line of want that got lacks, or "". The width of spaces does not matter.
func missingLine(got, want string) string {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	rest := "\n"
	for line := range strings.Lines(got) {
		rest += squeeze(line) + "\n"
	}
	for line := range strings.Lines(want) {
		if line = squeeze(line); line == "" {
			continue
		}
		_, after, found := strings.Cut(rest, "\n"+line+"\n")
		if !found {
			return line
		}
		rest = "\n" + after
	}
	return ""
}

// fakeClone returns a directory with the sources of a clone, in which 'make build' only installs the given bin/kgs,
// and 'make package' an empty file.
func fakeClone(t *testing.T, kgs string) string {
	const makefile = "build:\n\tmkdir -p bin && cp .kgs bin/kgs\nrun: build\n\tbin/kgs dev\npackage:\n\tmkdir -p bin/packages && touch bin/packages/kgs_1_amd64.deb\n"
	dir := t.TempDir()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"go.mod", "go.sum", "cluster", "deploy", "docs", "fsm", "httpapi", "internal", "store"} {
		if err := os.Symlink(filepath.Join(root, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{".kgs": kgs, "Makefile": makefile} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// runShell runs a script until a command fails. Then it stops all processes that the script has started.
func runShell(t *testing.T, dir, script string) error {
	ended, alive, err := os.Pipe() // every process inherits alive, so ended reads EOF after the last one
	if err != nil {
		t.Fatal(err)
	}
	defer ended.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	shell.Dir, shell.ExtraFiles = dir, []*os.File{alive}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	err = shell.Start()
	alive.Close()
	if err != nil {
		t.Fatal(err)
	}
	err = shell.Wait()
	syscall.Kill(-shell.Process.Pid, syscall.SIGTERM)
	kill := time.AfterFunc(time.Minute, func() { syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) })
	defer kill.Stop()
	ended.SetReadDeadline(time.Now().Add(2 * time.Minute))
	if _, err := io.Copy(io.Discard, ended); err != nil {
		t.Errorf("a process of the guide did not end: %v", err)
	}
	return err
}
