package process

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// startMinIO runs a server on loopback with a bucket named backups, and returns the variables that lead kgs to it.
func startMinIO(t *testing.T) (*minio.Client, environment) {
	t.Helper()
	if _, err := exec.LookPath("minio"); err != nil {
		t.Skip("minio is not installed (conda-forge: minio-server)")
	}
	addr, secret, home := ports.Reserve(t), rand.Text(), t.TempDir()
	var log proc.Output
	server := exec.CommandContext(t.Context(), "minio", "server", "--address", addr, filepath.Join(home, "data"))
	server.Env = []string{"HOME=" + home, "MINIO_ROOT_USER=tester", "MINIO_ROOT_PASSWORD=" + secret, "MINIO_UPDATE=off", "MINIO_BROWSER=off"}
	server.Stdout, server.Stderr = &log, &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	s3, err := minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4("tester", secret, "")})
	if err != nil {
		t.Fatal(err)
	}
	proc.Until(t, time.Minute, func() (bool, string) {
		err := s3.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{})
		return err == nil, fmt.Sprint(err, &log)
	})
	return s3, environment{"KGS_S3_ENDPOINT=http://" + addr, "AWS_ACCESS_KEY_ID=tester", "AWS_SECRET_ACCESS_KEY=" + secret, "AWS_SESSION_TOKEN="}
}

// A backup of several parts goes to a bucket and back. A failed one neither replaces it nor leaves parts.
func TestS3SaveAndRestore(t *testing.T) {
	t.Parallel()
	s3, env := startMinIO(t)
	env = append(env, "KGS_ADDR="+proc.Start(t, 1).Nodes[0].URL)
	var urls []byte
	for range 10_000 {
		noise := make([]byte, 1000)
		rand.Read(noise)
		urls = fmt.Appendln(urls, "https://example.org/"+hex.EncodeToString(noise))
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, urls, 0o600); err != nil {
		t.Fatal(err)
	}
	env.kgs(t, "links", "import", file)
	const name = "für uns/a+b.backup"
	const object = "s3://backups/" + name
	saved := env.kgs(t, "snapshot", "save", object)

	env.kgs(t, "snapshot", "save", file)
	backup, err := os.ReadFile(file)
	if err != nil || len(backup) < 9<<20 {
		t.Fatalf("%d bytes, want more than one part: %v", len(backup), err)
	}
	truncating := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write(backup[:len(backup)-1])
	}))
	defer truncating.Close()
	env.kgsFails(t, "damaged", "snapshot", "save", object, "--yes", "--addr", truncating.URL)
	for upload := range s3.ListIncompleteUploads(t.Context(), "backups", name, true) {
		t.Errorf("left behind: %+v", upload)
	}
	if verified := env.kgs(t, "snapshot", "verify", object); verified != saved {
		t.Errorf("saved\n%sverified\n%s", saved, verified)
	}
	ownTime := regexp.MustCompile(`"time":("[^"]+")`).FindStringSubmatch(env.kgs(t, "snapshot", "inspect", object, "--json"))[1]
	check.Contains(t, env.kgs(t, "snapshot", "list", "s3://backups/für uns", "--json"), `"written":`+ownTime)

	env.kgs(t, "links", "create", "https://example.org/newer")
	check.Contains(t, env.kgs(t, "snapshot", "restore", object, "--yes", "--json"),
		`"links":10000,"links_lost":1`)
	env.kgsFails(t, "kgs snapshot list", "snapshot", "inspect", "s3://backups/none")
	env.kgsFails(t, "create the bucket", "snapshot", "save", "s3://missing/a")
	env = append(env, "AWS_SECRET_ACCESS_KEY=wrong")
	env.kgsFails(t, "check AWS_SECRET_ACCESS_KEY", "snapshot", "save", object)
}

// Nodes that share a bucket delete their oldest backups, and nothing else.
func TestS3ScheduledBackups(t *testing.T) {
	t.Parallel()
	s3, env := startMinIO(t)
	c := proc.Layout{
		Nodes:  3,
		Prefix: append([]string{"env"}, env...),
		Args: []string{
			"--backup-dir", "s3://backups/kgs/", "--s3-endpoint", s3.EndpointURL().String(), "--backup-interval", "1s", "--backup-keep", "2",
		},
	}.Start(t)
	env.kgs(t, "snapshot", "save", "s3://backups/kgs/mine.backup", "--addr", c.Nodes[0].URL)
	scheduled, seen := regexp.MustCompile(`s3://backups/kgs/kgs-\S+`), map[string]bool{}
	proc.Until(t, 2*time.Minute, func() (bool, string) {
		list := env.kgs(t, "snapshot", "list", "s3://backups/kgs")
		names := scheduled.FindAllString(list, -1)
		for _, name := range names {
			seen[name] = true
		}
		return len(seen) > 3 && len(names) == 2 && strings.Contains(list, "mine.backup"), list
	})
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, name := range scheduled.FindAllString(env.kgs(t, "snapshot", "list", "s3://backups/kgs"), -1)[1:] { // the oldest may be about to go
		env.kgs(t, "snapshot", "verify", name)
	}
}
