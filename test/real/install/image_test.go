package install

import (
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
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

// TestImage checks what a node needs of the image. make test-special SUITE=vm runs it.
func TestImage(t *testing.T) {
	t.Parallel()
	i := loadImage(t)
	var uid int
	if _, err := fmt.Sscanf(i.Config.User, "%d:", &uid); err != nil || uid == 0 {
		t.Errorf("the user is %q; runAsNonRoot needs a number other than 0", i.Config.User)
	}
	public := run(t, nil, "tar", "-xzOf", i.layer, "etc/ssl/certs/ca-certificates.crt")
	if n := strings.Count(public, "BEGIN CERTIFICATE"); n < 50 {
		t.Errorf("the image has only %d CAs", n)
	}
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
