package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// foreignNames look like names in this repository, but are something else.
var foreignNames = []string{
	"cluster/replace",        // a subtest
	"fsm/testdata/vN.fields", // N stands for a number
	"hashFn",                 // in an error message of another module
	"reference/http.md",      // a page of an earlier release
}

// Package comments and the recipes for contributors name only identifiers, paths and make targets that exist.
func TestCommentsAndRecipesNameWhatExists(t *testing.T) {
	tree := newSourceTree()
	check.NoError(t, tree.addAll(os.DirFS("../..")))
	check.Greater(t, len(tree.comments), 200)

	tree.comments["docs/CONTRIBUTING.md"] = prose(t, "../../docs/CONTRIBUTING.md")
	for file, text := range tree.comments {
		for _, name := range tree.missing(text) {
			if !slices.Contains(foreignNames, name) {
				t.Errorf("%s names %s, which does not exist", file, name)
			}
		}
	}
}

func TestMissingNames(t *testing.T) {
	tree := newSourceTree()
	for name, text := range map[string]string{
		"Makefile":        "lint-all: tools\n\techo clean: done\n",
		"web/app.js":      "// oldHelper is gone.\nfunction drawChart() {}\n",
		"shop/price.go":   "package shop\nfunc netPrice() {}\ntype Order struct{ Cart }",
		"shop/a_test.go":  "package shop\nfunc TestCart_Empty() {}",
		"shop/cart/go.go": "package cart\nfunc Open() {}",
		"shop/cart.go": `package shop
			import "net/http"
			// Cart once had oldTotal.
			type Cart struct{ Items int "json:\"itemCount\"" }
			func (c *Cart) addItem() { http.Get("") }`,
	} {
		check.NoError(t, tree.add(name, text))
	}

	for text, want := range map[string]string{
		"Plain words, and/or a URL: https://example.com/fooBar/x.go.": "",
		"Call addItem, drawChart or itemCount.":                       "",
		"Call oldTotal, or `oldHelper`.":                              "oldTotal oldHelper",
		"See [Cart], [Cart.Items] and [Basket].":                      "Basket",
		"Cart.addItem, shop.Cart.Items, Order.Items and http.Get":     "",
		"Cart.Open, shop.Open and http.Fetch":                         "Cart.Open shop.Open http.Fetch",
		"TestCart_Empty and TestCart_Full":                            "TestCart_Full",
		"go test -run Cart_Em, or -run Cart_Fu":                       "-run Cart_Fu",
		"shop/cart, cart.go, ./shop/*.go, ../web/app.js and net/http": "",
		"shop/till, till.go, web/cart.go and shop/*.js.":              "shop/till till.go web/cart.go shop/*.js",
		"netPrice in shop/price.go, and Cart in\nshop/cart.go":        "",
		"netPrice in shop/cart.go":                                    "netPrice in shop/cart.go",
		"Run make lint-all to make sure.":                             "",
		"Run make clean, or `make tools`.":                            "make clean make tools",
	} {
		if got := strings.Join(tree.missing(text), " "); got != want {
			t.Errorf("missing(%q) = %q, want %q", text, got, want)
		}
	}
}

var (
	word         = regexp.MustCompile(`\w+`)
	lineComment  = regexp.MustCompile(`(?m)(^|\s)(//|# |/?\* ).*`)
	makeRule     = regexp.MustCompile(`(?m)^([\w/-]+):`)
	makeCommand  = regexp.MustCompile("(?:[Rr]un\\s+|[Tt]hen\\s+|[`\t])make\\s+([a-z][\\w/-]*)")
	runFlag      = regexp.MustCompile(`-run (\w+)`)
	docLink      = regexp.MustCompile(`(?:^|[\s(])\[\*?([A-Z]\w+)\](?:[^(]|$)`)
	nameInFile   = regexp.MustCompile(`\b([a-z]*[A-Z]\w+)\s+in\s+([\w/]+/\w+\.go)\b`)
	nameOrPath   = regexp.MustCompile(`\w+://\S+|[\w./*-]*[\w*]`)
	sourceFile   = regexp.MustCompile(`^[\w*][\w./*-]*\.(go|proto|js|ts|py|md|txt)$`)
	camelCase    = regexp.MustCompile(`^([a-z]{2,}|[A-Z][a-z]+)[A-Z]\w*[a-z]\w*$`)
	qualified    = regexp.MustCompile(`^\w\w+(\.\w+)*\.[a-z]*[A-Z]\w*$`)
	otherSources = []string{".js", ".ts", ".py", ".proto", ".yaml", ".tla"}
)

// A sourceTree holds the names that the code of a repository contains. It knows no types, so a name
// without a qualifier exists if any file uses it outside a comment.
type sourceTree struct {
	comments map[string]string          // package comments, by file
	words    map[string]bool            // identifiers, selectors such as http.Get, and the words of string literals
	wordsOf  map[string]map[string]bool // identifiers and words, by file
	members  map[string]map[string]bool // by the name of a package or a type
	borrows  map[string]bool            // types that may have members of other types
	paths    map[string]bool            // files, folders and imports, with any number of leading folders removed
	folders  map[string]bool            // at the root
	targets  map[string]bool            // of the Makefile
	tests    []string                   // functions in test files
}

func newSourceTree() *sourceTree {
	return &sourceTree{
		comments: map[string]string{},
		words:    map[string]bool{},
		wordsOf:  map[string]map[string]bool{},
		members:  map[string]map[string]bool{},
		borrows:  map[string]bool{},
		paths:    map[string]bool{},
		folders:  map[string]bool{},
		targets:  map[string]bool{},
	}
}

// addAll records the files of a repository, except what tools have built or downloaded.
func (s *sourceTree) addAll(root fs.FS) error {
	skipped := []string{".git", ".venv", "bin", "node_modules"}
	return fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		case strings.Contains(name, "/testdata/"), name == "test/docs/names_test.go": // examples are no code
			s.addPath(name)
			return nil
		}

		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		return s.add(name, string(text))
	})
}

// add records a file, whose name starts at the root of the repository.
func (s *sourceTree) add(name, text string) error {
	s.addPath(name)
	if folder, _, ok := strings.Cut(name, "/"); ok {
		s.folders[folder] = true
	}

	s.wordsOf[name] = map[string]bool{}
	switch {
	case name == "Makefile":
		for _, found := range makeRule.FindAllStringSubmatch(text, -1) {
			s.targets[found[1]] = true
		}
	case path.Ext(name) == ".go":
		return s.addGo(name, text)
	case slices.Contains(otherSources, path.Ext(name)):
		s.addWords(name, lineComment.ReplaceAllString(text, ""))
	}
	return nil
}

func (s *sourceTree) addPath(name string) {
	parts := strings.Split(name, "/")
	for from := range parts {
		for to := from + 1; to <= len(parts); to++ {
			s.paths[path.Join(parts[from:to]...)] = true
		}
	}
}

func (s *sourceTree) addWords(file, text string) {
	for w := range strings.FieldsFuncSeq(text, isSeparator) {
		s.words[w] = true
		s.wordsOf[file][w] = true
	}
}

func isSeparator(r rune) bool {
	return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

func (s *sourceTree) addMember(owner, member string) {
	if s.members[owner] == nil {
		s.members[owner] = map[string]bool{}
	}
	s.members[owner][member] = true
}

func (s *sourceTree) addGo(name, text string) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	if file.Doc != nil {
		s.comments[name] = file.Doc.Text()
	}

	pkg := file.Name.Name
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Ident:
			s.addWords(name, node.Name)
		case *ast.BasicLit:
			s.addWords(name, node.Value)
		case *ast.ImportSpec:
			s.addPath(strings.Trim(node.Path.Value, `"`))
		case *ast.SelectorExpr:
			if owner, ok := node.X.(*ast.Ident); ok {
				s.words[owner.Name+"."+node.Sel.Name] = true
			}
		case *ast.ValueSpec:
			for _, value := range node.Names {
				s.addMember(pkg, value.Name)
			}
		case *ast.FuncDecl:
			s.addMember(pkg, node.Name.Name)
			if strings.HasSuffix(name, "_test.go") {
				s.tests = append(s.tests, node.Name.Name)
			}
			if node.Recv != nil {
				receiver := word.FindString(types.ExprString(node.Recv.List[0].Type))
				s.addMember(receiver, node.Name.Name)
			}
		case *ast.TypeSpec:
			s.addMember(pkg, node.Name.Name)
			s.addFields(node)
		}
		return true
	})
	return nil
}

func (s *sourceTree) addFields(spec *ast.TypeSpec) {
	var fields []*ast.Field
	switch definition := spec.Type.(type) {
	case *ast.StructType:
		fields = definition.Fields.List
	case *ast.InterfaceType:
		fields = definition.Methods.List
	default:
		s.borrows[spec.Name.Name] = true
	}

	for _, field := range fields {
		if len(field.Names) == 0 {
			s.borrows[spec.Name.Name] = true
		}
		for _, name := range field.Names {
			s.addMember(spec.Name.Name, name.Name)
		}
	}
}

// missing returns the identifiers, paths and make targets in text that the tree lacks.
func (s *sourceTree) missing(text string) (names []string) {
	for _, found := range runFlag.FindAllStringSubmatch(text, -1) {
		isSelected := func(test string) bool { return strings.Contains(test, found[1]) }
		if !slices.ContainsFunc(s.tests, isSelected) {
			names = append(names, found[0])
		}
	}
	text = runFlag.ReplaceAllString(text, "") // the flag needs only a part of a name

	for _, name := range nameOrPath.FindAllString(text, -1) {
		if s.lacks(name) {
			names = append(names, name)
		}
	}

	for _, found := range docLink.FindAllStringSubmatch(text, -1) {
		if !s.words[found[1]] {
			names = append(names, found[1])
		}
	}

	for _, found := range nameInFile.FindAllStringSubmatch(text, -1) {
		words, isFile := s.wordsOf[found[2]]
		if isFile && !words[found[1]] {
			names = append(names, found[1]+" in "+found[2])
		}
	}

	for _, found := range makeCommand.FindAllStringSubmatch(text, -1) {
		if !s.targets[found[1]] {
			names = append(names, "make "+found[1])
		}
	}
	return names
}

// lacks reports whether name looks like a path or an identifier, but is not in the tree.
func (s *sourceTree) lacks(name string) bool {
	for strings.HasPrefix(name, "./") || strings.HasPrefix(name, "../") {
		_, name, _ = strings.Cut(name, "/")
	}
	folder, _, hasSlash := strings.Cut(name, "/")

	switch {
	case sourceFile.MatchString(name), hasSlash && s.folders[folder]:
		return !s.hasPath(name)
	case qualified.MatchString(name):
		return !s.hasQualified(name)
	case camelCase.MatchString(name):
		return !s.words[name]
	}
	return false
}

func (s *sourceTree) hasPath(pattern string) bool {
	if s.paths[pattern] || s.targets[pattern] {
		return true
	}
	for known := range s.paths {
		if matches, _ := path.Match(pattern, known); matches {
			return true
		}
	}
	return false
}

// hasQualified reports whether each part of a name such as fsm.Machine.Apply belongs to the part before it.
func (s *sourceTree) hasQualified(name string) bool {
	parts := strings.Split(name, ".")
	for i, member := range parts[1:] {
		owner := parts[i]
		members, isOurs := s.members[owner]
		if !s.words[owner] || !s.words[member] {
			return false
		}
		if isOurs && !s.borrows[owner] && !members[member] && !s.words[owner+"."+member] {
			return false
		}
	}
	return true
}
