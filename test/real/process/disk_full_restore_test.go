package process

import (
	"bytes"
	"crypto/rand"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// Disks fill up during a restore: first the leader's, then all. Whether the job succeeds or fails, every node has the
// links that its result promises, and the next restore works.
func TestDiskFullDuringARestore(t *testing.T) {
	c := startOnSmallDisks(t)
	ctx := t.Context()
	api, err := client.New(client.Config{Addrs: c.URLs(), Timeout: 3 * time.Minute}) // the batch is large, and the machine may be busy
	if err != nil {
		t.Fatal(err)
	}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const saved, edited = "https://example.org/saved", "https://example.org/edited"
	links := make([]client.NewLink, client.MaxBatch)
	for i := range links {
		links[i].URL = "https://example.org/" + rand.Text() + rand.Text() + rand.Text()
	}
	links[0] = client.NewLink{Alias: "known", URL: saved}
	must(api.CreateLinks(ctx, links))
	var backup bytes.Buffer
	must(nil, api.Backup(ctx, &backup))

	for _, full := range [][]*proc.Node{{c.Leader()}, c.Nodes, nil} {
		must(api.UpdateLink(ctx, "known", client.LinkChange{URL: new(edited)}))
		job, err := api.StartRestore(ctx, bytes.NewReader(backup.Bytes()), int64(backup.Len()), 0)
		must(job, err)
		over := hog(t, full...)
		for _, n := range full {
			refuses(t, n)
		}
		over()
		for _, n := range c.Nodes {
			n.WaitReady(time.Minute)
		}
		job, err = api.WaitRestore(ctx, job.ID)
		must(job, err)
		t.Logf("%d disks full: %s %s", len(full), job.State, job.Detail)
		want := saved
		if job.State == client.RestoreFailed && full != nil {
			want = edited
		}
		for _, n := range c.Nodes {
			if link, err := connect(t, n.URL).GetLink(ctx, "known"); err != nil || link.URL != want {
				t.Fatalf("%s has %q, want %q: %v", n.ID, link.URL, want, err)
			}
		}
	}
}
