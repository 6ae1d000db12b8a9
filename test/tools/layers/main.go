// Command layers fails if a package of the product imports one that it must not, or if a folder is too large.
// The rule is the diagram in docs/CONTRIBUTING.md, so the diagram stays true. It also keeps the names of old command
// sets inside fsm. Run it in the root of the module.
package main

import (
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

const (
	module     = "github.com/kgs-cluster/kgs/"
	page       = "docs/CONTRIBUTING.md"
	maxEntries = 16 // packages, and folders of packages, in a folder
)

// pkg is a package of the module. Paths are relative to the module's root.
type pkg struct {
	path    string
	imports []string
}

func main() {
	log.SetFlags(0)
	text, err := os.ReadFile(page)
	if err != nil {
		log.Fatal(err)
	}
	packages, err := listPackages()
	if err != nil {
		log.Fatal(err)
	}
	if faults := check(readDiagram(string(text)), packages); len(faults) > 0 {
		log.Fatalf("%s\nsee the diagram in %s", strings.Join(faults, "\n"), page)
	}

	faults, err := findReplayNames(os.DirFS("."))
	if err != nil {
		log.Fatal(err)
	}
	if len(faults) > 0 {
		log.Fatal(strings.Join(faults, "\n"))
	}
}

// listPackages returns the packages of the product.
func listPackages() (packages []pkg, err error) {
	list := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		p := pkg{path: strings.TrimPrefix(fields[0], module)}
		for _, imported := range fields[1:] {
			if own, ok := strings.CutPrefix(imported, module); ok {
				p.imports = append(p.imports, own)
			}
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// readDiagram returns the row of each package in the page's first code block, counted from the top. Indented
// rows are in the folder internal of the package above them. A name that ends with a slash is the folder of its row.
func readDiagram(page string) map[string]int {
	_, diagram, _ := strings.Cut(page, "```text\n")
	diagram, _, _ = strings.Cut(diagram, "```")
	rows, parent := map[string]int{}, ""
	for row, line := range strings.Split(diagram, "\n") {
		line, _, _ = strings.Cut(line, "#")
		folder, indented := "", strings.HasPrefix(line, " ")
		for _, name := range strings.Fields(line) {
			switch {
			case strings.HasSuffix(name, "/"):
				folder = name
			case indented:
				rows[path.Join(parent, "internal", folder, name)] = row
			default:
				parent = folder + name
				rows[parent] = row
			}
		}
	}
	return rows
}

// supportsTests reports whether only tests may import a package.
func supportsTests(name string) bool {
	return strings.HasPrefix(name, "test/") ||
		strings.HasSuffix(name, "test") ||
		strings.HasPrefix(path.Base(name), "fake")
}

func check(rows map[string]int, packages []pkg) (faults []string) {
	fault := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	missing := maps.Clone(rows)
	for _, p := range packages {
		delete(missing, p.path)
		if supportsTests(p.path) {
			continue
		}
		row, ok := rows[p.path]
		if !ok {
			fault("%s is not in the diagram", p.path)
			continue
		}
		for _, imported := range p.imports {
			if supportsTests(imported) {
				fault("%s imports %s, which is only for tests", p.path, imported)
			} else if other, ok := rows[imported]; ok && other < row {
				fault("%s imports %s, which is in a row above it", p.path, imported)
			} else if strings.Contains(p.path, "/core/") && strings.Contains(imported, "/shortener/") {
				fault("%s imports %s, but the core must not depend on the shortener", p.path, imported)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		fault("%s is in the diagram, but does not exist", name)
	}
	return append(faults, crowdedFolders(packages)...)
}

func crowdedFolders(packages []pkg) (faults []string) {
	seen, entries := map[string]bool{".": true}, map[string]int{}
	for _, p := range packages {
		for name := p.path; !seen[name]; name = path.Dir(name) {
			seen[name] = true
			folder := path.Dir(name)
			if entries[folder]++; entries[folder] == maxEntries+1 {
				faults = append(faults, fmt.Sprintf("%s holds more than %d packages: group them", folder, maxEntries))
			}
		}
	}
	return faults
}
