package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// manual runs the client's program in docs/http-api.md.
func (s subject) manual(t *testing.T) {
	dir, line := ".", []string{"env", "KGS_TOKEN=" + s.cluster.Token}
	switch s.name {
	case "go":
		source := t.TempDir()
		write(t, source, "main.go", s.manualProgram(t, "go", "Token:", "Timeout: 120e9"))
		program := filepath.Join(source, "manual")
		run(t, dir, "go", "build", "-o", program, filepath.Join(source, "main.go"))
		line = append(line, program)
	case "typescript":
		in := installTypeScript(t)
		write(t, in.dir, "manual.mts", s.manualProgram(t, "ts", "token:", "timeout: 120_000"))
		in.compile(t, "manual.mts")
		dir, line = in.dir, append(line, in.command("manual")...)
	case "python":
		in := installPython(t)
		write(t, in.dir, "manual.py", s.manualProgram(t, "python", "token=", "timeout=120"))
		dir, line = in.dir, append(line, in.command("manual")...)
	}
	if out := run(t, dir, line...); !regexp.MustCompile(`(?m)^\w{6}\nhttp://\S+/\w{6}$`).MatchString(out) {
		t.Errorf("want a key and a short URL, got:\n%s", out)
	}
}

// manualProgram returns the program in a language with the cluster's addresses. For busy machines, it adds the option
// timeout before the option token.
func (s subject) manualProgram(t *testing.T, language, token, timeout string) string {
	page, err := os.ReadFile("../../../docs/http-api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, program, _ := strings.Cut(string(page), "```"+language+"\n")
	program, _, _ = strings.Cut(program, "```")
	const addresses = `localhost:8080", "localhost:8081", "localhost:8082`
	if !strings.Contains(program, addresses) {
		t.Fatalf("the page has no %s program with the addresses of kgs dev", language)
	}
	return strings.NewReplacer(addresses, strings.Join(s.cluster.URLs(), `", "`), token, timeout+", "+token).Replace(program)
}
