// Package docs tests that the pages, functions and tests which the manual names exist.
package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs/CONTRIBUTING.md lists the functions that a request passes through. Each must be in its file, and
// the file of the one above it must call it.
func TestManualShowsThePathOfARequest(t *testing.T) {
	page, err := os.ReadFile("../../docs/CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	called := map[string]bool{}                                         // in the file of the function above
	listed, entered := 0, []string{"Create", "StoreLogs", "ApplyBatch"} // called by echo and raft
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\S+\\.go)` \\| (.+?) \\|").FindAllStringSubmatch(string(page), -1) {
		declares, calls := functions(t, "../../"+row[1])
		for _, name := range strings.Split(row[2], ", ") {
			name = strings.Trim(name, "`")
			if !declares[name] {
				t.Errorf("%s has no function %s", row[1], name)
			}
			if !called[name] && !slices.Contains(entered, name) {
				t.Errorf("%s in %s is not called by the file of the function above it", name, row[1])
			}
			called = calls
			listed++
		}
	}
	if listed < 14 {
		t.Errorf("the page lists only %d functions, want at least 14", listed)
	}
}

// functions returns the names of the functions that a file declares, and of those that it calls.
func functions(t *testing.T, path string) (declares, calls map[string]bool) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	declares, calls = map[string]bool{}, map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			declares[n.Name.Name] = true
		case *ast.CallExpr:
			switch f := n.Fun.(type) {
			case *ast.Ident:
				calls[f.Name] = true
			case *ast.SelectorExpr:
				calls[f.Sel.Name] = true
			}
		}
		return true
	})
	return declares, calls
}
