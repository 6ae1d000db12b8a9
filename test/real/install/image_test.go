package install

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

// image is the file that 'docker load' reads, unpacked.
type image struct {
	layer        string // its path
	OS           string
	Architecture string
	Config       struct {
		User                  string
		Env, Entrypoint, Cmd  []string
		Volumes, ExposedPorts map[string]struct{}
		Healthcheck           struct {
			Test                           []string
			Interval, Timeout, StartPeriod time.Duration
		}
	}
}

func loadImage(t *testing.T) (i image) {
	t.Helper()
	dir := t.TempDir()
	run(t, nil, "tar", "-C", dir, "-xf", only(t, release(t)+"/kgs_*_image_*.tar"))
	var manifest []struct {
		Config           string
		RepoTags, Layers []string
	}
	must(t, json.Unmarshal([]byte(read(t, dir+"/manifest.json")), &manifest))
	if len(manifest) != 1 || len(manifest[0].Layers) != 1 || !slices.Equal(manifest[0].RepoTags, []string{imageName}) {
		t.Fatalf("the manifest is %+v", manifest)
	}
	must(t, json.Unmarshal([]byte(read(t, dir+"/"+manifest[0].Config)), &i))
	if i.OS != "linux" || i.Architecture != runtime.GOARCH {
		t.Fatalf("the image is for %s/%s", i.OS, i.Architecture)
	}
	i.layer = dir + "/" + manifest[0].Layers[0]
	return i
}

// container runs commands in the files of an image, as its user and with its environment.
type container struct {
	t    *testing.T
	root string
	user syscall.Credential
	env  []string
}

func (i image) unpack(t *testing.T) *container {
	t.Helper()
	c := &container{t: t, root: t.TempDir(), env: i.Config.Env}
	if _, err := fmt.Sscanf(i.Config.User, "%d:%d", &c.user.Uid, &c.user.Gid); err != nil || c.user.Uid == 0 {
		t.Fatalf("the user is %q; runAsNonRoot needs a number other than 0", i.Config.User)
	}
	must(t, os.Chmod(c.root, 0o755))
	// Root may lack these privileges in a container.
	if err := os.Chown(t.TempDir(), int(c.user.Uid), int(c.user.Gid)); err != nil {
		t.Skipf("this machine has no user %s: %v", i.Config.User, err)
	}
	run(t, nil, "tar", "-C", c.root, "--numeric-owner", "-xpzf", i.layer)
	if _, err := output(c.command("/kgs", "version")); errors.Is(err, syscall.EPERM) {
		t.Skipf("chroot is not permitted: %v", err)
	}
	return c
}

func (c *container) command(line ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 4*patience)
	c.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", c.env, &syscall.SysProcAttr{Chroot: c.root, Credential: &c.user}
	return cmd
}

// kgs runs a client command that must succeed.
func (c *container) kgs(input string, args ...string) string {
	c.t.Helper()
	cmd := c.command(slices.Concat([]string{"/kgs"}, args, []string{"--timeout", patience.String()})...)
	cmd.Stdin = strings.NewReader(input)
	out, err := output(cmd)
	must(c.t, err)
	return out
}

// TestImage runs a node in the unpacked image: serve, the health check, a backup and a restore.
func TestImage(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can run the image in a chroot, as its user")
	}
	i := loadImage(t)
	c := i.unpack(t)
	web, peers := ports.Reserve(t), ports.Reserve(t)
	c.env = append(c.env, "KGS_ADDR=http://"+web)
	health := func() error {
		_, err := output(c.command(i.Config.Healthcheck.Test[1:]...))
		return err
	}
	if health() == nil {
		t.Error("the health check passes without a node")
	}
	serve := slices.Concat(i.Config.Entrypoint, []string{"serve", "--node-id", "n1", "--data-dir", "/var/lib/kgs",
		"--http-addr", web, "--cluster-addr", peers, "--initial-cluster", "n1=" + peers})
	node := start(t, c.command(serve...))
	node.await(health)

	c.kgs("", "links", "create", "https://go.dev/", "--alias", "before")
	c.kgs("", "snapshot", "save", "/tmp/kgs.backup")
	c.kgs("", "links", "create", "https://go.dev/", "--alias", "after")
	c.kgs("", "snapshot", "restore", "/tmp/kgs.backup")
	must(t, os.RemoveAll(c.root+"/tmp")) // with a read-only root, temporary files must go to the volume
	c.kgs("key,url\nimported,https://go.dev/\n", "links", "import", "-")
	node.stop()

	start(t, c.command(serve...)).await(func() error {
		_, err := output(c.command("/kgs", "health"))
		return err
	})
	for alias, want := range map[string]string{"before": "https://go.dev/", "after": "", "imported": "https://go.dev/"} {
		if got := follow(t, "http://"+web+"/"+alias); got != want {
			t.Errorf("%s leads to %q, want %q", alias, got, want)
		}
	}
	checkTrust(t, c)
}

// checkTrust checks that kgs trusts the CAs in the image, and only those.
func checkTrust(t *testing.T, c *container) {
	t.Helper()
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	service.Config.ErrorLog = log.New(io.Discard, "", 0)
	service.StartTLS()
	defer service.Close()
	if _, err := output(c.command("/kgs", "health", "--addr", service.URL)); err == nil {
		t.Error("kgs trusts an unknown CA")
	}
	path := c.root + "/etc/ssl/certs/ca-certificates.crt"
	public := read(t, path)
	if n := strings.Count(public, "BEGIN CERTIFICATE"); n < 50 {
		t.Errorf("the image has only %d CAs", n)
	}
	write(t, path, public+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: service.Certificate().Raw})))
	c.kgs("", "health", "--addr", service.URL)
}

// The image that Compose builds runs like the released one.
func TestDockerfileMatchesImage(t *testing.T) {
	t.Parallel()
	c, dockerfile := loadImage(t).Config, read(t, "../../../deploy/Dockerfile")
	list := func(words []string) string { return `["` + strings.Join(words, `", "`) + `"]` }
	keys := func(m map[string]struct{}) string { return strings.Join(slices.Sorted(maps.Keys(m)), " ") }
	health := c.Healthcheck
	for _, line := range []string{
		"ENV " + strings.Join(c.Env, " "),
		"VOLUME " + keys(c.Volumes),
		"USER " + c.User,
		"EXPOSE " + strings.ReplaceAll(keys(c.ExposedPorts), "/tcp", ""),
		fmt.Sprintf("HEALTHCHECK --interval=%v --timeout=%v --start-period=%vs %s %s", health.Interval, health.Timeout, health.StartPeriod.Seconds(), health.Test[0], list(health.Test[1:])),
		"ENTRYPOINT " + list(c.Entrypoint),
		"CMD " + list(c.Cmd),
	} {
		if !strings.Contains(dockerfile, "\n"+line+"\n") {
			t.Errorf("deploy/Dockerfile lacks %s", line)
		}
	}
}
