package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const module = "github.com/kgs-cluster/kgs/"

// For an alias, go doc shows neither the fields of the struct nor a page that has them, if the
// struct is in an internal package. So the comment of the alias must name them.
func TestAliasesListTheirFields(t *testing.T) {
	packages := parsedPackages{}
	checked := 0
	for _, dir := range []string{"cluster", "fsm", "store", "httpapi", "httpapi/client"} {
		for name, alias := range packages.types(t, dir) {
			isOfInternal := strings.Contains("/"+alias.targetPackage(), "/internal/")
			if !ast.IsExported(name) || !isOfInternal {
				continue
			}
			checked++

			var missing []string
			for _, field := range packages.exportedFields(t, alias) {
				if !regexp.MustCompile(`\b` + field + `\b`).MatchString(alias.comment) {
					missing = append(missing, field)
				}
			}
			if len(missing) > 0 {
				t.Errorf("the comment of %s.%s lacks %s, want every exported field with its type and meaning",
					dir, name, strings.Join(missing, ", "))
			}
		}
	}

	if checked < 40 {
		t.Errorf("found %d aliases of internal types, want at least 40", checked)
	}
}

// typeDecl is the declaration of a type in the package dir.
type typeDecl struct {
	dir     string
	file    *ast.File
	spec    *ast.TypeSpec
	comment string
}

// targetPackage returns the folder of the package that an alias refers to. It returns "" for other
// types, and for a package of another module.
func (d typeDecl) targetPackage() string {
	selector, ok := d.spec.Type.(*ast.SelectorExpr)
	if !ok || !d.spec.Assign.IsValid() {
		return ""
	}

	for _, imported := range d.file.Imports {
		dir, isOurs := strings.CutPrefix(strings.Trim(imported.Path.Value, `"`), module)
		name := path.Base(dir)
		if imported.Name != nil {
			name = imported.Name.Name
		}
		if isOurs && name == selector.X.(*ast.Ident).Name {
			return dir
		}
	}
	return ""
}

// parsedPackages holds the types of each package that was parsed, by folder and name.
type parsedPackages map[string]map[string]typeDecl

// types returns the types that the package in dir declares, by name.
func (p parsedPackages) types(t *testing.T, dir string) map[string]typeDecl {
	if types, ok := p[dir]; ok {
		return types
	}

	names, err := filepath.Glob("../../" + dir + "/*.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("%s: got %d files, %v; want a package", dir, len(names), err)
	}

	p[dir] = map[string]typeDecl{}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		p.addTypes(dir, file)
	}
	return p[dir]
}

func (p parsedPackages) addTypes(dir string, file *ast.File) {
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.TYPE {
			continue
		}

		for _, spec := range group.Specs {
			spec := spec.(*ast.TypeSpec)

			// go doc shows the comment of the group for a type without one of its own.
			comment := spec.Doc
			if comment == nil {
				comment = group.Doc
			}
			p[dir][spec.Name.Name] = typeDecl{dir, file, spec, comment.Text()}
		}
	}
}

// exportedFields returns the exported fields of a struct, following aliases. An embedded field
// counts under the name of its type. Other types have no fields.
func (p parsedPackages) exportedFields(t *testing.T, d typeDecl) []string {
	switch typ := d.spec.Type.(type) {
	case *ast.SelectorExpr:
		if dir := d.targetPackage(); dir != "" {
			return p.exportedFields(t, p.types(t, dir)[typ.Sel.Name])
		}
	case *ast.Ident:
		if other, ok := p.types(t, d.dir)[typ.Name]; ok {
			return p.exportedFields(t, other)
		}
	case *ast.StructType:
		return exportedNames(typ.Fields)
	}
	return nil
}

func exportedNames(fields *ast.FieldList) (exported []string) {
	for _, field := range fields.List {
		names := field.Names
		if len(names) == 0 {
			names = []*ast.Ident{embeddedName(field.Type)}
		}

		for _, name := range names {
			if name.IsExported() {
				exported = append(exported, name.Name)
			}
		}
	}
	return exported
}

// embeddedName returns the name of an embedded field, such as Run for *keyspace.Run.
func embeddedName(typ ast.Expr) *ast.Ident {
	switch typ := typ.(type) {
	case *ast.StarExpr:
		return embeddedName(typ.X)
	case *ast.IndexExpr:
		return embeddedName(typ.X)
	case *ast.SelectorExpr:
		return typ.Sel
	}
	return typ.(*ast.Ident)
}
