package process

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// releaseRow matches the number and the commit of a release in the table of formats.
var releaseRow = regexp.MustCompile(`(?m)^\| \[?(\d+\.\d+\.\d+)\S* \| ([0-9a-f]{7,}) \|`)

// A backup of every release can be restored, whole and as single links.
func TestBackupsOfAllReleases(t *testing.T) {
	t.Parallel()
	table := check.Must(os.ReadFile("../../../docs/reference/older-releases.md"))
	releases := releaseRow.FindAllStringSubmatch(string(table), -1)
	check.Greater(t, len(releases), 8)

	for _, row := range releases {
		release, commit := row[1], row[2]
		t.Run(release, func(t *testing.T) {
			file := releasedBackup(t, release, commit)

			whole := proc.Start(t, 1).Nodes[0].URL
			kgs(t, "snapshot", "restore", file, "--floor", "auto", "--yes", "--addr", whole)
			checkReleasedLinks(t, connect(t, whole))
			proc.Until(t, patience, func() (bool, string) {
				report, err := connect(t, whole).Visits(t.Context(), "sale", client.VisitQuery{})
				return report.AllTime.Visits == 1, fmt.Sprintf("the tag has %+v: %v", report.AllTime, err)
			})

			single := proc.Start(t, 1).Nodes[0].URL
			kgs(t, "links", "restore", file, "hats", "--yes", "--addr", single)
			check.Equal(t, check.Must(connect(t, single).GetLink(t.Context(), "hats")).Title, "Hüte")
			kgs(t, "links", "restore", file, "--all", "--yes", "--addr", single)
			checkReleasedLinks(t, connect(t, single))
		})
	}
}

// releasedBackup returns the path of a backup that a release has written. If testdata has none, it builds the
// release. KGS_UPDATE=1 then keeps the backup there.
func releasedBackup(t *testing.T, release, commit string) string {
	path := check.Must(filepath.Abs("testdata/" + release + ".backup"))
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if os.Getenv("KGS_UPDATE") == "" {
		path = filepath.Join(t.TempDir(), "backup")
	}

	c := proc.Layout{Nodes: 1, Binary: proc.BinaryOf(t, commit)}.Start(t)
	createReleasedLinks(t, c.Nodes[0].URL)

	var backup bytes.Buffer
	check.NoError(t, connect(t, c.Nodes[0].URL).Backup(t.Context(), &backup))
	check.NoError(t, os.WriteFile(path, backup.Bytes(), 0o644))
	return path
}

// createReleasedLinks uses only what the first release had.
func createReleasedLinks(t *testing.T, url string) {
	api := connect(t, url)
	for _, link := range []client.NewLink{
		{Alias: "hats", URL: "https://example.org/hats", Title: "Hüte", Tags: []string{"sale"}},
		{Alias: "gone", URL: "https://example.org/gone", Tags: []string{"sale"}},
		{URL: "https://example.org/generated"},
	} {
		check.Must(api.CreateLink(t.Context(), link))
	}
	check.NoError(t, api.DeleteLink(t.Context(), "gone"))

	visit := check.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/hats", nil))
	redirect := check.Must(http.DefaultTransport.RoundTrip(visit)) // unlike a client, it does not follow
	check.NoError(t, redirect.Body.Close())
	proc.Until(t, patience, func() (bool, string) {
		stats, err := api.LinkStats(t.Context(), "hats")
		return stats.Visits == 1, fmt.Sprintf("%d visits: %v", stats.Visits, err)
	})
}

// checkReleasedLinks reads a list that needs an index.
func checkReleasedLinks(t *testing.T, api *client.Client) {
	t.Helper()
	page, err := api.ListLinks(t.Context(), client.LinkQuery{Order: client.OrderNewest})
	check.NoError(t, err)

	titles := map[string]string{}
	for _, link := range page.Links {
		titles[link.URL] = link.Title
	}
	check.DeepEqual(t, titles, map[string]string{"https://example.org/hats": "Hüte", "https://example.org/generated": ""})
}
