package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A build takes longer than most bugs survive their tests. So one binary contains many bugs,
// and an environment variable switches one of them on: each function that a bug changes gets a
// changed copy, and begins by calling that copy if the bug is on.

// switchVariable names the bug that is on.
const switchVariable = "KGS_PLANTED_BUG"

// source is a parsed Go file.
type source struct {
	text string
	*ast.File
}

func parse(text string) (source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	return source{text, file}, err
}

func (s source) offset(at token.Pos) int       { return int(at - s.FileStart) }
func (s source) cut(from, to token.Pos) string { return s.text[s.offset(from):s.offset(to)] }

// insertion is text to add to a file.
type insertion struct {
	at   int
	text string
}

// insertions returns what makes the original behave like the changed file while the bug is on. It
// returns nil if more than the bodies of plain functions differ.
func insertions(name string, original, changed source) (all []insertion) {
	if len(original.Decls) != len(changed.Decls) {
		return nil
	}
	for i, decl := range original.Decls {
		if original.cut(decl.Pos(), decl.End()) == changed.cut(changed.Decls[i].Pos(), changed.Decls[i].End()) {
			continue
		}
		f, _ := decl.(*ast.FuncDecl)
		g, _ := changed.Decls[i].(*ast.FuncDecl)
		if f == nil || g == nil || original.cut(f.Pos(), f.Body.Lbrace) != changed.cut(g.Pos(), g.Body.Lbrace) {
			return nil
		}
		suffix := "_" + strings.ReplaceAll(name, "-", "_")
		call, ok := forward(f, f.Name.Name+suffix)
		if !ok {
			return nil
		}
		all = append(all,
			insertion{original.offset(f.Body.Lbrace) + 1, fmt.Sprintf(" if plantedBug == %q { %s };", name, call)},
			insertion{len(original.text), changed.cut(g.Pos(), g.Name.End()) + suffix + changed.cut(g.Name.End(), g.End()) + "\n"})
	}
	return all
}

// forward returns statements that pass a call of f on to its copy. That needs named parameters.
func forward(f *ast.FuncDecl, to string) (statements string, ok bool) {
	fields := f.Type.Params.List
	if f.Recv != nil {
		fields = slices.Concat(f.Recv.List, fields)
	}
	var names []string
	for _, field := range fields {
		if _, variadic := field.Type.(*ast.Ellipsis); variadic || len(field.Names) == 0 {
			return "", false
		}
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	if slices.Contains(names, "_") || f.Type.TypeParams != nil {
		return "", false
	}
	if f.Recv != nil {
		to, names = names[0]+"."+to, names[1:]
	}
	call := to + "(" + strings.Join(names, ", ") + ")"
	if f.Type.Results == nil {
		return call + "; return", true
	}
	return "return " + call, true
}

// withSwitches returns the files that contain the bugs, and the names of those that have a switch.
// The others need a build of their own.
func withSwitches(bugs []bug) (files map[string]string, switched map[string]bool, err error) {
	originals, all := map[string]source{}, map[string][]insertion{}
	switched = map[string]bool{}
	for _, b := range bugs {
		own, err := b.insertions(originals)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", b.name, err)
		}
		for file := range own {
			all[file], switched[b.name] = append(all[file], own[file]...), true
		}
	}
	files = map[string]string{}
	for file, list := range all {
		text := originals[file].text
		slices.SortStableFunc(list, func(a, b insertion) int { return b.at - a.at })
		for _, i := range list {
			text = text[:i.at] + i.text + text[i.at:]
		}
		files[file] = text
		files[filepath.Join(filepath.Dir(file), "plantedbug.go")] = fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(%q)\n",
			originals[file].Name.Name, switchVariable)
	}
	return files, switched, nil
}

// insertions returns those of the bug by file, or nil if it cannot have a switch. It adds the files
// to originals.
func (b bug) insertions(originals map[string]source) (map[string][]insertion, error) {
	files, err := b.changed()
	if err != nil {
		return nil, err
	}
	all := map[string][]insertion{}
	for file, text := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if originals[file], err = parse(string(data)); err != nil {
			return nil, err
		}
		changed, err := parse(text)
		if err != nil {
			return nil, err
		}
		if all[file] = insertions(b.name, originals[file], changed); all[file] == nil {
			return nil, nil
		}
	}
	return all, nil
}
