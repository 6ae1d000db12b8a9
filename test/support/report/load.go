package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Results contains all results in a directory.
type Results struct {
	Runs      []Run    // the known parts first
	Mutants   []Mutant // nil if there is no result of make mutants
	Simulated []Mutant // nil if there is no result of make mutants-sim
	Missing   []string // parts without a result
	Pages     []Page
}

// Page is an HTML page from another tool, such as Porcupine's visualization of a history.
type Page struct{ Name, HTML string }

// parts are the parts that a complete report has, in the order of the page.
var parts = []string{"sim", "chaos", "kills"}

// Load reads the results in dir. Missing names the parts without one.
func Load(dir string) (Results, error) {
	var r Results
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return r, err
	}
	names := slices.Clone(parts)
	for _, file := range files {
		if name := strings.TrimSuffix(filepath.Base(file), ".json"); name != "mutants" &&
			name != "mutants-sim" &&
			!slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		run := Run{}
		found, err := read(dir, name, &run)
		switch {
		case err != nil:
			return r, err
		case !found:
			r.Missing = append(r.Missing, name)
		default:
			run.Part = cmp.Or(run.Part, name)
			r.Runs = append(r.Runs, run)
		}
	}
	found, err := read(dir, "mutants", &r.Mutants)
	if err != nil {
		return r, err
	}
	if !found {
		r.Missing = append(r.Missing, "mutants")
	}
	if _, err := read(dir, "mutants-sim", &r.Simulated); err != nil {
		return r, err
	}
	r.Pages, err = pages(dir)
	return r, err
}

// read decodes NAME.json. It returns false if the file does not exist.
func read(dir, name string, into any) (bool, error) {
	data, err := os.ReadFile(filepath.Join(dir, name+".json"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	if err != nil {
		return false, fmt.Errorf("%s.json: %w", name, err)
	}
	return true, nil
}

func pages(dir string) ([]Page, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.page.html"))
	var all []Page
	for _, file := range files {
		data, rerr := os.ReadFile(file)
		err = errors.Join(err, rerr)
		name := strings.TrimSuffix(filepath.Base(file), ".page.html")
		all = append(all, Page{strings.ReplaceAll(name, "-", " "), string(data)})
	}
	return all, err
}
