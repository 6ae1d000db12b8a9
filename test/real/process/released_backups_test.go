package process

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// A backup of every release can be restored, whole and as single links.
func TestBackupsOfAllReleases(t *testing.T) {
	t.Parallel()
	for _, release := range releases.All(t) {
		t.Run(release.Name, func(t *testing.T) {
			file := release.Backup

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

// freezeBackup saves a backup that the binary of a release has written.
func freezeBackup(t *testing.T, binary, path string) {
	url := proc.Layout{Nodes: 1, Binary: binary}.Start(t).Nodes[0].URL
	createReleasedLinks(t, url)
	runRelease(t, binary, "snapshot", "save", path, "--addr", url)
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
