package untidy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Describe returns a link in the form of Table.Want.
func Describe(link client.NewLink) string {
	return fmt.Sprintf("%s alias %s title %s password %s visits %d created %s",
		link.URL, link.Alias, link.Title, link.Password, link.History.TotalVisits, link.History.CreatedAt.Format(time.DateOnly))
}

// Links draws a list, a table or JSON lines of links. With hasKeys, each link has an alias.
func Links(t *rapid.T, hasKeys bool) Table {
	optional := rapid.SampledFrom([]string{"alias", "title", "password", "total_visits", "created_at", "note"})
	header := append(rapid.SliceOfNDistinct(optional, 0, 3, rapid.ID).Draw(t, "columns"), "url")
	if hasKeys && !slices.Contains(header, "alias") {
		header = append(header, "alias")
	}

	table := Table{
		Header:  rapid.Permutation(header).Draw(t, "header"),
		IsJSON:  rapid.SampledFrom([]bool{false, false, false, true}).Draw(t, "JSON"),
		Renamed: map[string]string{"title": "password", "password": "title", "note": "tags"},
		Sample:  "https://shop.example/",
	}
	for column, name := range table.Header {
		switch name {
		case "alias", "password", "total_visits":
			table.Numbers = append(table.Numbers, column)
		case "created_at":
			table.Dates = []int{column}
		case "note":
			table.Notes = []int{column}
		}
	}

	for i := range rapid.IntRange(1, 9).Draw(t, "rows") {
		var link client.NewLink
		var row []string
		for _, name := range table.Header {
			row = append(row, drawCell(t, &link, name, i))
		}
		if table.IsJSON {
			if at := slices.Index(table.Header, "alias"); at >= 0 && rapid.Bool().Draw(t, "version") {
				link.Alias = fmt.Sprint(i, ".0")
				row[at] = link.Alias
			}
			row = []string{object(table.Header, row)}
		}

		table.Rows = append(table.Rows, row)
		table.Want = append(table.Want, Describe(link))
	}
	return table
}

// drawCell sets a field of the link in row i, and returns the cell for that field.
func drawCell(t *rapid.T, link *client.NewLink, name string, i int) string {
	pick := func(choices ...string) string {
		return strings.ReplaceAll(rapid.SampledFrom(choices).Draw(t, name), "#", fmt.Sprint(i))
	}

	switch name {
	case "url":
		link.URL = pick("https://shop.example/#", "http://a.example/p?id=#&q=x", "https://b.example/#/")
		return link.URL
	case "alias":
		link.Alias = pick("sale-#", "100#", "120034#", "zone#")
		return link.Alias
	case "title":
		link.Title = pick("Shoes", "Café", "Hats, red", "Link", "Note:", "")
		return link.Title
	case "password":
		link.Password = pick("sesame", "4711", "")
		return link.Password
	case "created_at":
		link.History.CreatedAt = time.Date(2020, 3, 4+i, 0, 0, 0, 0, time.UTC)
		return link.History.CreatedAt.Format(time.DateOnly)
	case "total_visits":
		link.History.TotalVisits = rapid.SampledFrom([]int{0, 7, 1200, 100000, 1234567}).Draw(t, name)
		return fmt.Sprint(link.History.TotalVisits)
	}
	return pick("ask Bo", "")
}

func object(names, cells []string) string {
	members := map[string]any{}
	for i, name := range names {
		if name == "total_visits" {
			members[name] = json.Number(cells[i])
		} else {
			members[name] = cells[i]
		}
	}

	text, _ := json.Marshal(members) // strings and numbers always encode
	return string(text)
}
