// Package clienttest has the tests of the Go client. They are not in its folder, because go mod tidy in a user's module
// downloads whatever the tests of an imported package import, and these import the server.
package clienttest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestUsersNeedNoOtherModule(t *testing.T) {
	const module = "github.com/kgs-cluster/kgs"
	list := func(args ...string) []string {
		out := must(exec.Command("go", append([]string{"list", "-deps"}, args...)...).Output())(t)
		return slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	}
	imported := list("-f", "{{if .Module}}{{.ImportPath}}{{end}}", module+"/httpapi/client")
	modules := list(append([]string{"-test", "-f", "{{with .Module}}{{.Path}}{{end}}"}, imported...)...)
	if want := []string{module}; !slices.Equal(modules, want) {
		t.Errorf("the client and its tests need %v, want %v", modules, want)
	}
}
