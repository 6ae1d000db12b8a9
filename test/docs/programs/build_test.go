package programs

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

var (
	packageClause = regexp.MustCompile(`(?m)^package \w+$`)
	fixedAddress  = regexp.MustCompile(`"(https?://)?(localhost|[\d.]+):80\d\d"`)
)

// build links the frozen programs into one binary, and returns its path.
func build(t *testing.T) string {
	// go test repeats a cached test only if a file that the test itself has read changes.
	readFile(t, "testdata/names/names.go")
	readFile(t, "testdata/run/main.go")

	dir := t.TempDir()
	replacements := map[string]string{}
	for _, path := range check.Must(filepath.Glob("testdata/*/program.go")) {
		name := filepath.Base(filepath.Dir(path))
		source := upgrade(t, name, readFile(t, path))
		replacements[path] = writeFile(t, dir, name+".go", asPackage(name, source))
	}

	overlay := check.Must(json.Marshal(map[string]any{"Replace": replacements}))
	overlayPath := writeFile(t, dir, "overlay.json", string(overlay))

	binary := filepath.Join(dir, "run.exe")
	cmd := exec.CommandContext(t.Context(), "go", "build",
		"-overlay", overlayPath, "-buildvcs=false", "-ldflags=-s -w", "-o", binary, "./testdata/run")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the programs of the last release do not compile: %v\n%s", err, output)
	}
	return binary
}

// upgrade applies the upgrade steps to the source of a program.
func upgrade(t *testing.T, name, source string) string {
	for _, step := range upgradeSteps {
		if slices.Contains(step.programs, name) {
			check.Contains(t, source, step.old)
			source = strings.ReplaceAll(source, step.old, step.new)
		}
	}
	return source
}

// asPackage turns a program into a package that testdata/run can import. The package calls the node
// at KGS_ADDR instead of the addresses in the manual. All lines keep their numbers.
func asPackage(name, source string) string {
	source = packageClause.ReplaceAllString(source, "package "+name+`; import testenv "os"`)
	source = strings.Replace(source, "\nfunc main() {", "\nfunc Main() {", 1)
	source = fixedAddress.ReplaceAllString(source, "testAddr")
	return source + `var testAddr = testenv.Getenv("KGS_ADDR")` + "\n"
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	check.NoError(t, err)
	return string(data)
}

func writeFile(t *testing.T, dir, name, text string) (path string) {
	t.Helper()
	path = filepath.Join(dir, name)
	check.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
