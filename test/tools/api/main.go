// Command api fails if the exported Go API differs from the lists in its folder. Run it in the root of the module.
//
// Each list is named after a released commit and holds what that commit added; next.txt holds what has been added
// since. So a released name cannot get lost, and a new one cannot become public without a line in next.txt.
// A type may move to an internal package if an alias keeps its name.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	list := flag.Bool("list", false, "print the API instead of checking it")
	flag.Parse()
	log.SetFlags(0)
	api, err := features()
	if err != nil {
		log.Fatal(err)
	}
	if *list {
		fmt.Println(strings.Join(api, "\n"))
		return
	}
	promised, err := readLists("test/tools/api")
	if err != nil {
		log.Fatal(err)
	}
	lost, added := without(promised, api), without(api, promised)
	if len(lost) > 0 {
		log.Printf("These are gone or have changed, which breaks programs. Keep them, for example as aliases:\n%s", strings.Join(lost, "\n"))
	}
	if len(added) > 0 {
		log.Printf("These have become public. If that is intended, add them to test/tools/api/next.txt:\n%s", strings.Join(added, "\n"))
	}
	if len(lost)+len(added) > 0 {
		os.Exit(1)
	}
	fmt.Printf("the exported API is as promised: %d features\n", len(api))
}

// readLists returns the lines of all lists in a folder, sorted.
func readLists(dir string) (lines []string, err error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		lines = append(lines, strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })...)
	}
	slices.Sort(lines)
	return lines, err
}

// without returns the lines that are not among the sorted others.
func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		_, found := slices.BinarySearch(others, line)
		return found
	})
}
