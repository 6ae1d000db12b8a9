package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"slices"
	"strconv"
	"strings"
)

const setsFile = "fsm/cmdset/cmdset.go"

// findReplayNames returns a fault for each use of a name that is only for replaying old logs. Those are the names
// of the changes up to cmdset.Oldest. No node serves below that command set, so such a check would be dead code
// anywhere but in the state machine and its model.
func findReplayNames(root fs.FS) (faults []string, err error) {
	sets, err := readSets(root)
	if err != nil {
		return nil, err
	}

	err = fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "fsm", name == "test/refmodel", entry.IsDir() && name != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"):
			return nil
		}

		used, err := readUsedSets(root, name)
		for _, constant := range used {
			isBound := constant == "First" || constant == "Oldest"
			if set, ok := sets[constant]; ok && !isBound && set <= sets["Oldest"] {
				faults = append(faults, fmt.Sprintf("%s uses cmdset.%s, which is in force on every node that serves: delete the check", name, constant))
			}
		}
		return err
	})
	return faults, err
}

// readSets returns the value of each constant of package cmdset.
func readSets(root fs.FS) (map[string]int, error) {
	text, err := fs.ReadFile(root, setsFile)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), setsFile, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	sets := map[string]int{}
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok {
			continue
		}
		for i, value := range spec.Values {
			number, ok := value.(*ast.BasicLit)
			if !ok {
				return nil, fmt.Errorf("%s: write %s as a number", setsFile, spec.Names[i])
			}
			if sets[spec.Names[i].Name], err = strconv.Atoi(number.Value); err != nil {
				return nil, err
			}
		}
	}
	return sets, nil
}

// readUsedSets returns the names of package cmdset that the code of a file uses.
func readUsedSets(root fs.FS, name string) (used []string, err error) {
	text, err := fs.ReadFile(root, name)
	if err != nil || !strings.Contains(string(text), module+"fsm/cmdset") {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	for node := range ast.Preorder(file) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		if from, ok := selector.X.(*ast.Ident); ok && from.Name == "cmdset" {
			used = append(used, selector.Sel.Name)
		}
	}
	slices.Sort(used)
	return slices.Compact(used), nil
}
