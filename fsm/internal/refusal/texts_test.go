package refusal

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// textsFile has a line for each place at which a text is written, so that a change of one copy
// is noticed too.
const textsFile = "testdata/texts.txt"

const rule = `The text of a refusal is stored for retries, so it is part of the replicated state.
If two builds word it differently, followers stop as diverged in the middle of an upgrade.
Keep the old text, and use the new one only if Txn.Uses a command set that is not yet released;
see "Adding a command set" in docs/CONTRIBUTING.md.
If no stored text of a released command set changes, delete the line from fsm/internal/refusal/` + textsFile + `.`

// The golden logs reach only some refusals, so this test pins the texts in the source. A text can be
// put together far from its call of New, even from single words, so every string counts.
func TestTextsStayTheSame(t *testing.T) {
	var written []string
	for _, path := range sourceFiles(t) {
		written = append(written, textsIn(t, path)...)
	}

	file, err := os.ReadFile(textsFile)
	check.NoError(t, err)
	pinned := strings.FieldsFunc(string(file), func(r rune) bool { return r == '\n' || r == '\r' })

	// An update never removes a text, so it cannot hide a change.
	if gone := without(pinned, written); len(gone) > 0 {
		t.Fatalf("these texts were changed or removed:\n\t%s\n%s", strings.Join(gone, "\n\t"), rule)
	}

	if os.Getenv("KGS_UPDATE") != "" {
		slices.Sort(written)
		check.NoError(t, os.WriteFile(textsFile, []byte(strings.Join(written, "\n")+"\n"), 0o644))
		return
	}

	if added := without(written, pinned); len(added) > 0 {
		t.Errorf("these texts are new:\n\t%s\nCheck that no refusal of a released command set gets them, "+
			"and pin them with KGS_UPDATE=1 go test ./fsm/internal/refusal", strings.Join(added, "\n\t"))
	}
}

// sourceFiles returns the files whose strings can end up in the result of a command.
func sourceFiles(t *testing.T) (paths []string) {
	// Most of package fsm only reads the state.
	for _, path := range check.Must(filepath.Glob("../../*.go")) {
		source := string(check.Must(os.ReadFile(path)))
		if strings.Contains(source, "refusal.New(") || strings.Contains(source, "Detail:") {
			paths = append(paths, path)
		}
	}

	for _, dir := range []string{"..", "../../keyspace"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			paths = append(paths, path)
			return err
		})
		check.NoError(t, err)
	}

	return slices.DeleteFunc(paths, func(path string) bool {
		isForTests := strings.HasSuffix(path, "_test.go") || strings.HasSuffix(filepath.Dir(path), "test")
		return isForTests || filepath.Ext(path) != ".go"
	})
}

// textsIn returns the string literals of a file, each quoted on one line.
func textsIn(t *testing.T, path string) (texts []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	check.NoError(t, err)

	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ImportSpec:
			return false
		case *ast.BasicLit:
			if node.Kind == token.STRING && node.Value != `""` {
				texts = append(texts, strconv.QuoteToASCII(check.Must(strconv.Unquote(node.Value))))
			}
		}
		return true
	})
	return texts
}

// without returns the texts that are left after each of the others has removed one that equals it.
func without(texts, others []string) []string {
	left := slices.Clone(texts)
	for _, other := range others {
		if i := slices.Index(left, other); i >= 0 {
			left = slices.Delete(left, i, i+1)
		}
	}
	return left
}
