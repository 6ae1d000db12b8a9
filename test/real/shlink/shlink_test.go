// Package shlink tests real processes with Shlink's own SDKs for JavaScript and PHP. A test is skipped if its
// language, package manager or registry is not available.
package shlink

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestMain(m *testing.M) {
	code := m.Run()
	proc.Clean()
	os.Exit(code)
}

// unreachable matches npm's errors when the registry cannot be reached, but not those for a missing package.
var unreachable = regexp.MustCompile(`ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ENETUNREACH|EHOSTUNREACH|ENOTCACHED|ERR_SOCKET_TIMEOUT`)

// copyHere copies files to a new directory. It skips the test if one of the programs is not installed.
func copyHere(t *testing.T, programs []string, files ...string) (dir string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
	dir = t.TempDir()
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// install creates a directory with the script and the SDK.
func install(t *testing.T) string {
	t.Helper()
	dir := copyHere(t, []string{"node", "npm"}, "package.json", "package-lock.json", "sdk.mjs")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	npm := exec.CommandContext(ctx, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--fetch-retries=0", "--fetch-timeout=20000")
	npm.Dir, npm.WaitDelay = dir, time.Minute
	if out, err := npm.CombinedOutput(); err != nil {
		if ctx.Err() != nil || unreachable.Match(out) {
			t.Skipf("npm cannot fetch the SDK: %v\n%s", err, out)
		}
		t.Fatalf("npm ci: %v\n%s", err, out)
	}
	return dir
}

func TestSDK(t *testing.T) {
	dir := install(t)
	c := proc.Start(t, 3, "--auth", "on", "--base-url", "https://s.example")
	c.AwaitToken()
	writer, reader := token(t, c, "write"), token(t, c, "read")
	leader := c.Leader()
	var urls []string
	for _, n := range c.Nodes {
		if n != leader {
			urls = append(urls, n.URL)
		}
	}
	list, err := json.Marshal(append(urls, leader.URL))
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, "node", "sdk.mjs")
	node.Dir, node.Env = dir, append(os.Environ(), "KGS_URLS="+string(list), "KGS_TOKEN="+writer, "KGS_READER="+reader, "KGS_ADMIN="+c.Token)
	var faults strings.Builder
	node.Stderr = &faults
	input, err := node.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := node.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(output); lines.Scan(); {
		t.Log(lines.Text())
		if lines.Text() == "kill the leader" {
			leader.Kill()
			fmt.Fprintln(input, "killed")
			input.Close()
		}
	}
	if err := node.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, faults.String())
	}
	if leader.Running() {
		t.Error("the leader was not killed")
	}
}

func token(t *testing.T, c *proc.Cluster, role string) string {
	t.Helper()
	api, err := client.New(client.Config{Addrs: c.URLs(), Token: c.Token})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	made, err := api.CreateToken(t.Context(), client.NewToken{Role: role})
	if err != nil {
		t.Fatal(err)
	}
	return made.Text
}
