// Command platforms fails if kgs does not compile for one of the operating systems in its arguments. It only checks
// types, which takes seconds, where a first build for another system takes minutes. Run it in the root of the module.
//
// With -tests, it checks all packages and their tests, also in the other modules of make test-real.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	log.SetFlags(0)
	tests := flag.Bool("tests", false, "check all packages and their tests")
	flag.Parse()
	if flag.NArg() == 0 {
		log.Fatal("usage: platforms [-tests] GOOS...")
	}

	modules := []string{"."}
	selection := []string{"./cmd/kgs"}
	if *tests {
		modules = append(modules, "test/real/browser", "deploy/release")
		selection = []string{"-test", "./..."}
	}

	for _, system := range flag.Args() {
		for _, module := range modules {
			if err := check(system, module, selection); err != nil {
				log.Fatalf("%s:\n%v", system, err)
			}
		}
	}
}

// listed is a package in the output of 'go list'.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string // for the packages that the standard library vendors, and the variants for tests
	Module          struct{ Main bool }
}

// importer finds a package by the path in an import declaration.
type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }

// check returns the type errors in the packages that 'go list' selects in the folder module.
// It skips the function bodies of other modules.
func check(system, module string, selection []string) error {
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Module")
	list.Args = append(list.Args, selection...)
	list.Dir = module
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	if err != nil {
		return err
	}
	var faults []error
	positions, checked := token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); { // each comes after its imports
		var p listed
		if err := packages.Decode(&p); err != nil {
			return err
		}
		isGeneratedMain := strings.HasSuffix(p.ImportPath, ".test")
		if isGeneratedMain || checked[p.ImportPath] != nil {
			continue
		}
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			if files[i], err = parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution); err != nil {
				return err
			}
		}
		config := types.Config{
			IgnoreFuncBodies: !p.Module.Main,
			Error:            func(err error) { faults = append(faults, err) },
			Importer: importer(func(path string) (*types.Package, error) {
				if found := checked[cmp.Or(p.ImportMap[path], path)]; found != nil {
					return found, nil
				}
				return nil, fmt.Errorf("go list has not listed %s", path)
			}),
		}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, positions, files, nil) // config.Error has the errors
	}
	return errors.Join(faults...)
}
