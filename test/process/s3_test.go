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

	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/ports"
	"github.com/kgs-cluster/kgs/test/proc"
)

// startMinIO runs a server on loopback with a bucket named backups, and points the environment to it.
func startMinIO(t *testing.T) *minio.Client {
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
	for name, value := range map[string]string{
		"KGS_S3_ENDPOINT": "http://" + addr, "AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": secret, "AWS_SESSION_TOKEN": "",
	} {
		t.Setenv(name, value)
	}
	s3, err := minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4("tester", secret, "")})
	if err != nil {
		t.Fatal(err)
	}
	check.Until(t, time.Minute, func() (bool, string) {
		err := s3.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{})
		return err == nil, fmt.Sprint(err, &log)
	})
	return s3
}

// kgsFails runs a client command, which must fail with the given text.
func kgsFails(t *testing.T, want string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), proc.Binary(t), args...).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		t.Errorf("%v: %v, want %q\n%s", args, err, want, out)
	}
}

// A backup of several parts goes to a bucket and back. A failed one neither replaces it nor leaves parts.
func TestS3SaveAndRestore(t *testing.T) {
	s3 := startMinIO(t)
	t.Setenv("KGS_ADDR", proc.Start(t, 1).Nodes[0].URL)
	var urls []byte
	for range 5000 {
		noise := make([]byte, 1000)
		rand.Read(noise)
		urls = fmt.Appendln(urls, "https://example.org/"+hex.EncodeToString(noise))
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, urls, 0o600); err != nil {
		t.Fatal(err)
	}
	kgs(t, "links", "import", file)
	const name = "für uns/a+b.backup"
	const object = "s3://backups/" + name
	saved := kgs(t, "snapshot", "save", object)

	kgs(t, "snapshot", "save", file)
	backup, err := os.ReadFile(file)
	if err != nil || len(backup) < 9<<20 {
		t.Fatalf("%d bytes, want more than one part: %v", len(backup), err)
	}
	truncating := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(backup[:len(backup)-1]) }))
	defer truncating.Close()
	kgsFails(t, "damaged", "snapshot", "save", object, "--addr", truncating.URL)
	for upload := range s3.ListIncompleteUploads(t.Context(), "backups", name, true) {
		t.Errorf("left behind: %+v", upload)
	}
	if verified := kgs(t, "snapshot", "verify", object); verified != saved {
		t.Errorf("saved\n%sverified\n%s", saved, verified)
	}

	kgs(t, "links", "create", "https://example.org/newer")
	if out := kgs(t, "snapshot", "restore", object, "--json"); !strings.Contains(out, `"links":5000,"links_lost":1`) {
		t.Error(out)
	}
	kgsFails(t, "kgs snapshot list", "snapshot", "inspect", "s3://backups/none")
	kgsFails(t, "create the bucket", "snapshot", "save", "s3://missing/a")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	kgsFails(t, "check AWS_SECRET_ACCESS_KEY", "snapshot", "save", object)
}

// Nodes that share a bucket delete their oldest backups, and nothing else.
func TestS3ScheduledBackups(t *testing.T) {
	startMinIO(t)
	c := proc.Start(t, 3, "--backup-dir", "s3://backups/kgs/", "--s3-endpoint", os.Getenv("KGS_S3_ENDPOINT"), "--backup-interval", "1s", "--backup-keep", "2")
	kgs(t, "snapshot", "save", "s3://backups/kgs/mine.backup", "--addr", c.Nodes[0].URL)
	scheduled, seen := regexp.MustCompile(`s3://backups/kgs/kgs-\S+`), map[string]bool{}
	check.Until(t, 2*time.Minute, func() (bool, string) {
		list := kgs(t, "snapshot", "list", "s3://backups/kgs")
		names := scheduled.FindAllString(list, -1)
		for _, name := range names {
			seen[name] = true
		}
		return len(seen) > 3 && len(names) == 2 && strings.Contains(list, "mine.backup"), list
	})
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, name := range scheduled.FindAllString(kgs(t, "snapshot", "list", "s3://backups/kgs"), -1)[1:] { // the oldest may be about to go
		kgs(t, "snapshot", "verify", name)
	}
}
