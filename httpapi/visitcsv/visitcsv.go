// Package visitcsv writes visit reports as CSV files, for the API and the command line. These reports contain text from
// users and visitors, such as titles and referrers, so the package escapes every cell that a spreadsheet would evaluate
// as a formula. Each row includes the time range that it covers.
//
// Programs should not import this package: its names may change in any release.
package visitcsv

import (
	"strconv"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// Kinds are the kinds of details, in the order of a file.
var Kinds = []string{"country", "referrer", "browser", "system"}

// Names returns the details of one of the Kinds.
func Names(d client.VisitDetails, kind string) []client.NamedVisits {
	return map[string][]client.NamedVisits{"country": d.Countries, "referrer": d.Referrers, "browser": d.Browsers, "system": d.Systems}[kind]
}

// Details returns a file with the details of some Kinds.
func Details(d client.VisitDetails, kinds ...string) []byte {
	rows := [][]string{{"kind", "name", "visits", "since", "before"}}
	for _, kind := range kinds {
		for _, n := range Names(d, kind) {
			rows = append(rows, []string{kind, textfile.Inert(n.Name), strconv.Itoa(n.Visits), d.Since.Format(time.RFC3339), d.Before.Format(time.RFC3339)})
		}
	}
	return encode(rows)
}

// LinksHeader is the first line of a file of links.
const LinksHeader = "key,domain,short_url,url,title,tags,visits,bots,approximate,all_time,since,before,first_visit,last_visit\n"

// Links returns the lines for a page of links.
func Links(page client.VisitedLinks) []byte {
	rows := make([][]string, len(page.Links))
	for i, l := range page.Links {
		rows[i] = []string{textfile.Inert(l.Key), l.Domain, l.ShortURL, textfile.InertURL(l.URL), textfile.Inert(l.Title), textfile.Inert(linkfile.JoinTags(l.Tags)),
			strconv.Itoa(l.Visits), strconv.Itoa(l.Bots), strconv.Itoa(l.Approximate), strconv.Itoa(l.AllTime),
			page.Since.Format(time.RFC3339), page.Before.Format(time.RFC3339),
			timetext.Format(l.FirstVisit, time.RFC3339), timetext.Format(l.LastVisit, time.RFC3339)}
	}
	return encode(rows)
}

func encode(rows [][]string) (file []byte) {
	for _, row := range rows {
		file = append(file, textfile.CSVLine(',', row...)...)
	}
	return file
}
