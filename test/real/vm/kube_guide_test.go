//go:build linux

package vm

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const kubeGuide = "docs/guides/kubernetes.md"

// The sections of the guide, and how many blocks of commands TestKube runs in each.
var testedBlocks = map[string]int{
	"Choose a folder":     1,
	"Install":             1,
	"Prepare your shell":  1,
	"Initialize":          1,
	"Test the failover":   1,
	"Upgrade":             2,
	"Refusals":            2,
	"Grow to five":        1,
	"Shrink to three":     2,
	"Back up and restore": 2,
	"A lost admin token":  1,
	"One pod is damaged":  1,
	"A majority is lost":  2,
	"Uninstall":           1,
}

// A new block of commands needs a step in TestKube.
func TestKubeKnowsTheGuide(t *testing.T) {
	for heading, blocks := range blocksOf(t, kubeGuide, "sh") {
		if len(blocks) != testedBlocks[heading] {
			t.Errorf("%q has %d blocks of commands, and %d are tested", heading, len(blocks), testedBlocks[heading])
		}
	}
}

// follow runs a block of the guide as printed. The first one in a section has the number 1.
func (k *kube) follow(heading string, number int) string {
	k.t.Helper()
	return k.admin(blocksOf(k.t, kubeGuide, "sh")[heading][number-1])
}

// admin runs commands that must succeed, on the admin's machine.
func (k *kube) admin(script string) string {
	k.t.Helper()
	k.t.Log("$", script)
	out, err := k.tryAsAdmin(script)
	check.NoError(k.t, err)
	k.t.Log(out)
	return out
}

// refused runs commands that must fail, and say why.
func (k *kube) refused(script, reason string) {
	k.t.Helper()
	k.t.Log("$", script)
	out, err := k.tryAsAdmin(script)
	if err == nil || !strings.Contains(out, reason) {
		k.t.Fatalf("got the error %v, want a failure with %q:\n%s", err, reason, out)
	}
	k.t.Log(out)
}

// awaitOutput repeats commands until their output matches a pattern.
func (k *kube) awaitOutput(script, pattern string) {
	k.t.Helper()
	k.t.Log("until", script, "prints", pattern)
	k.until(func() (bool, string) {
		out, _ := k.tryAsAdmin(script)
		return regexp.MustCompile(pattern).MatchString(out), out
	})
}

func (k *kube) tryAsAdmin(script string) (string, error) { return inSession(k.dir, script) }
