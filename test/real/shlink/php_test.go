package shlink

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// noPackages matches Composer's errors when the registry cannot be reached, but not those for a missing package.
var noPackages = regexp.MustCompile(`curl error \d+|Network disabled`)

// installPHP creates a directory with the script and the SDK.
func installPHP(t *testing.T) string {
	t.Helper()
	dir := copyHere(t, []string{"php", "composer"}, "composer.json", "sdk.php")
	if exec.CommandContext(t.Context(), "php", "-r", "exit(PHP_VERSION_ID < 80200 ? 1 : 0);").Run() != nil {
		t.Skip("the SDK needs PHP 8.2")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	composer := exec.CommandContext(ctx, "composer", "install", "--no-interaction", "--no-progress", "--no-plugins", "--no-scripts")
	composer.Dir, composer.WaitDelay, composer.Env = dir, time.Minute, append(os.Environ(), "COMPOSER_ALLOW_SUPERUSER=1")
	if out, err := composer.CombinedOutput(); err != nil {
		if ctx.Err() != nil || noPackages.Match(out) {
			t.Skipf("Composer cannot fetch the SDK: %v\n%s", err, out)
		}
		t.Fatalf("composer install: %v\n%s", err, out)
	}
	return dir
}

func TestPHPSDK(t *testing.T) {
	dir := installPHP(t)
	c := proc.Start(t, 1, "--auth", "on")
	c.AwaitToken()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	php := exec.CommandContext(ctx, "php", "sdk.php")
	php.Dir, php.Env = dir, append(os.Environ(), "KGS_URL="+c.Nodes[0].URL, "KGS_TOKEN="+token(t, c, "write"))
	out, err := php.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}
