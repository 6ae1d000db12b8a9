// Package arm64 runs an emulated arm64 node in a cluster with amd64 nodes: make test-special SUITE=arm64.
//
// Go rounds and converts floating-point numbers differently on the two processors, and libraries
// have separate assembly for each. Neither may change the state or a file. The emulator keeps the
// memory order of its host, so the test says nothing about races on real hardware.
package arm64

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestP8_MixedProcessors(t *testing.T) {
	if os.Getenv("KGS_ARM64") == "" {
		t.Skip("make test-special SUITE=arm64 runs this test")
	}

	t.Cleanup(proc.Clean)
	arm := buildEmulated(t)
	amd := proc.Binary(t)
	c := start(t)
	n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	check.Contains(t, c.run(arm, n1, "", "version"), "linux/arm64")

	c.restartWith(n3, arm)
	c.makeLeader(n1)
	c.work(n3)
	c.compare("arm64 follows")

	c.makeLeader(n3)
	c.work(n1)
	links := c.compare("arm64 leads")

	c.run(arm, n3, "", "snapshot save arm.backup --timeout 2m")
	c.makeLeader(n1)
	c.kgs(n1, "snapshot save amd.backup")
	c.run(arm, n3, "", "snapshot verify amd.backup")
	c.kgs(n1, "snapshot verify arm.backup")

	for backup, leader := range map[string]*proc.Node{"arm.backup": n1, "amd.backup": n3} {
		c.makeLeader(leader)
		c.kgs(leader, "links create https://example.org/after-the-backup")
		c.kgs(leader, "snapshot restore %s --yes", backup)
		check.Equal(t, c.compare("the other processor restores "+backup), links)
	}

	c.restartWith(n2, arm)
	c.restartWith(n3, amd)
	c.makeLeader(n2)
	c.work(n3)
	c.compare("two data directories change their processor after kill -9")
}

// buildEmulated builds kgs for arm64, and returns a script that runs it in the emulator.
func buildEmulated(t *testing.T) string {
	const emulator = "qemu-aarch64"
	if _, err := exec.LookPath(emulator); err != nil || runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Fatalf("this test needs Linux on amd64, and %s from the package qemu-user", emulator)
	}

	script := filepath.Join(t.TempDir(), "kgs")
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", script+"-arm64", "../../../cmd/kgs")
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build for arm64: %v\n%s", err, out)
	}

	text := fmt.Sprintf("#!/bin/sh\nexec %s \"$0-arm64\" \"$@\"\n", emulator)
	check.NoError(t, os.WriteFile(script, []byte(text), 0o700))
	return script
}
