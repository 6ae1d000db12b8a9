package main

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// licenseFile also matches names such as LICENSE.Golang and LICENSE-MIT.txt.
var licenseFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([-.].*)?$`)

// crawlerLicense covers lists that the program contains without their module.
const crawlerLicense = "httpapi/internal/shortener/visits/LICENSE.crawlerdetect"

// module is a dependency of the program.
type module struct {
	dir     string
	folders []string // within dir: those of its packages in the program, and their parents
}

// writeLicenses writes the licenses of the program for this machine into dir.
func writeLicenses(root, dir string) error {
	r := &release{root: root}
	licenses, err := r.collectLicenses(platform{runtime.GOOS, runtime.GOARCH})
	if err != nil {
		return err
	}

	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, file := range licenses {
		if err := os.WriteFile(filepath.Join(dir, name), file.data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// collectLicenses returns our license and those of the modules in the program, which require that.
func (r *release) collectLicenses(p platform) (tree, error) {
	modules, err := r.listModules(p)
	if err != nil {
		return nil, err
	}

	text := []byte("kgs contains the following Go modules, and Go's standard library, which has the license of golang.org/x/sys.\n" +
		"'go mod download NAME@VERSION' fetches the source of a module.\n")
	for _, name := range slices.Sorted(maps.Keys(modules)) {
		files, err := modules[name].licenseFiles()
		if err != nil {
			return nil, err
		}

		for _, file := range files {
			terms, err := os.ReadFile(filepath.Join(modules[name].dir, file))
			if err != nil {
				return nil, err
			}
			text = fmt.Appendf(text, "\n======== %s, %s\n\n%s", name, file, terms)
		}
	}

	terms, err := os.ReadFile(filepath.Join(r.root, crawlerLicense))
	if err != nil {
		return nil, err
	}
	text = fmt.Appendf(text, "\n======== github.com/x-way/crawlerdetect\n\n%s", terms)

	licenses := tree{"THIRD-PARTY-LICENSES": plain(text)}
	return licenses, r.copyInto(licenses, map[string]string{"LICENSE": "LICENSE"})
}

// listModules returns the dependencies of the program, by NAME@VERSION.
func (r *release) listModules(p platform) (map[string]*module, error) {
	const format = "{{with .Module}}{{if not .Main}}{{$.ImportPath}} {{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}"
	out, err := r.command(p.env(), "go", "list", "-buildvcs=false", "-deps", "-f", format, "./cmd/kgs")
	if err != nil {
		return nil, err
	}

	modules := map[string]*module{}
	for line := range strings.Lines(out) {
		fields := strings.SplitN(strings.TrimSpace(line), " ", 4)
		name := fields[1] + "@" + fields[2]
		if modules[name] == nil {
			modules[name] = &module{dir: fields[3]}
		}
		modules[name].addFolder(path.Join(".", strings.TrimPrefix(fields[0], fields[1])))
	}
	return modules, nil
}

// addFolder adds a folder and its parents. Code that a module has copied keeps its own license in
// one of them.
func (m *module) addFolder(folder string) {
	for !slices.Contains(m.folders, folder) {
		m.folders = append(m.folders, folder)
		folder = path.Dir(folder)
	}
}

// licenseFiles returns the paths of the module's licenses, relative to its directory.
func (m *module) licenseFiles() (files []string, err error) {
	for _, folder := range slices.Sorted(slices.Values(m.folders)) {
		entries, err := os.ReadDir(filepath.Join(m.dir, folder))
		if err != nil {
			return nil, err
		}

		for _, entry := range entries {
			if !entry.IsDir() && licenseFile.MatchString(entry.Name()) && path.Ext(entry.Name()) != ".go" {
				files = append(files, path.Join(folder, entry.Name()))
			}
		}
		if len(files) == 0 { // the top folder comes first
			return nil, fmt.Errorf("%s has no file that matches %s: check whether kgs may contain it", m.dir, licenseFile)
		}
	}
	return files, nil
}
