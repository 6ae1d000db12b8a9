package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const module = "github.com/kgs-cluster/kgs/"

// changing are the constants whose values are not promised.
var changing = []string{"fsm.Version", "fsm.MaxIdempotencyRecords"}

// features returns one line for each exported name, field and method, sorted.
func features() ([]string, error) {
	packages, err := publicPackages()
	if err != nil {
		return nil, err
	}
	var objects []types.Object
	names := typeNames{}
	for _, pkg := range packages {
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				objects = append(objects, o)
				names.noteAlias(o)
			}
		}
	}
	var lines []string
	for _, o := range objects {
		lines = append(lines, names.describe(o)...)
	}
	slices.Sort(lines)
	return lines, nil
}

// publicPackages compiles the packages that other modules may import, and reads their types.
func publicPackages() (packages []*types.Package, err error) {
	list := exec.Command("go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}", "./cluster/...", "./fsm/...", "./httpapi/...", "./store/...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, err
	}
	var paths []string
	compiled := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if path, file, _ := strings.Cut(strings.TrimSpace(line), " "); !strings.Contains(path, "/internal/") {
			paths, compiled[path] = append(paths, path), file
		}
	}
	reader := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(compiled[path])
	})
	for _, path := range paths {
		pkg, err := reader.Import(path)
		if err != nil {
			return nil, err
		}
		packages = append(packages, pkg)
	}
	return packages, nil
}

// typeNames maps the types of internal packages to their public aliases.
type typeNames map[string]string

func nameOf(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(o.Pkg().Path(), module) + "." + o.Name()
}

// noteAlias records o if it is an alias of a type in one of its package's internal packages.
func (n typeNames) noteAlias(o types.Object) {
	if _, ok := o.(*types.TypeName); !ok {
		return
	}
	if t, ok := types.Unalias(o.Type()).(*types.Named); ok &&
		t.Obj().Pkg() != nil &&
		strings.HasPrefix(t.Obj().Pkg().Path(), o.Pkg().Path()+"/internal/") {
		n[nameOf(t.Obj())] = nameOf(o)
	}
}

func (n typeNames) describe(o types.Object) []string {
	name := nameOf(o)
	switch o := o.(type) {
	case *types.TypeName:
		return n.describeType(name, types.Unalias(o.Type()))
	case *types.Const:
		if slices.Contains(changing, name) {
			return []string{name + " const " + n.format(o.Type())}
		}
		return []string{name + " const " + n.format(o.Type()) + " = " + o.Val().ExactString()}
	case *types.Var:
		return []string{name + " var " + n.format(o.Type())}
	}
	return []string{name + " " + n.format(o.Type())}
}

func (n typeNames) describeType(name string, t types.Type) (lines []string) {
	if same := n.format(t); same != name {
		return []string{name + " = " + same}
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		lines = append(lines, name+" struct")
		lines = append(lines, n.describeFields(name, t, u)...)
	case *types.Interface:
		lines = append(lines, fmt.Sprintf("%s interface of %d methods", name, u.NumMethods())) // one more breaks implementations
	default:
		lines = append(lines, name+" type "+n.format(u))
	}
	if types.Comparable(t) {
		lines = append(lines, name+" comparable")
	}
	for receiver, t := range map[string]types.Type{name: t, "(*" + name + ")": types.NewPointer(t)} {
		for m := range types.NewMethodSet(t).Methods() {
			if m.Obj().Exported() {
				lines = append(lines, receiver+"."+m.Obj().Name()+" "+n.format(m.Type()))
			}
		}
	}
	return lines
}

// describeFields includes the fields that unexported embedded structs promote.
func (n typeNames) describeFields(name string, outer types.Type, s *types.Struct) (lines []string) {
	for f := range s.Fields() {
		inner := f.Type()
		if p, ok := inner.(*types.Pointer); ok {
			inner = p.Elem()
		}
		if visible, _, _ := types.LookupFieldOrMethod(outer, true, nil, f.Name()); f.Exported() && visible == f {
			lines = append(lines, name+"."+f.Name()+" field "+n.format(f.Type()))
		} else if embedded, ok := inner.Underlying().(*types.Struct); ok && f.Embedded() {
			lines = append(lines, n.describeFields(name, outer, embedded)...)
		}
	}
	return lines
}

// format writes a type with aliases resolved, and without the names of parameters.
func (n typeNames) format(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		name := nameOf(t.Obj())
		if alias, ok := n[name]; ok {
			name = alias
		}
		for argument := range t.TypeArgs().Types() {
			name += "[" + n.format(argument) + "]"
		}
		return name
	case *types.Pointer:
		return "*" + n.format(t.Elem())
	case *types.Slice:
		return "[]" + n.format(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), n.format(t.Elem()))
	case *types.Map:
		return "map[" + n.format(t.Key()) + "]" + n.format(t.Elem())
	case *types.Tuple:
		var parts []string
		for v := range t.Variables() {
			parts = append(parts, n.format(v.Type()))
		}
		return "(" + strings.Join(parts, ", ") + ")"
	case *types.Signature:
		text := "func" + n.format(t.Params()) + " " + n.format(t.Results())
		if t.Variadic() {
			text += " variadic"
		}
		return strings.Replace(text, " ()", "", 1)
	default:
		return strings.ReplaceAll(t.String(), module, "")
	}
}
