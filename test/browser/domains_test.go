package browser

import (
	"fmt"
	"strings"
	"testing"
)

// Two links with the same key stay apart in the list, the details, the export and a bulk action.
func TestDomains(t *testing.T) {
	var axe string
	t.Run("axe", func(t *testing.T) { axe = fetchAxe(t) })
	for _, width := range widths {
		t.Run(fmt.Sprint(width), func(t *testing.T) { useDomains(t, width, axe) })
	}
}

func useDomains(t *testing.T, width int64, axe string) {
	node := single(t)
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "jobs")
	p := open(t, width, node.URL+"/ui/#domains")
	p.run(axe)
	p.click("#add-domain")
	p.fill("dialog [name=root_url]", "example.com/welcome")
	p.enter("dialog [name=domain]", "no domain")
	p.shows("dialog .fault", "Domain: use a host name")
	p.accessible("domain-add")
	p.enter("dialog [name=domain]", "https://Go.Example.com/")
	p.shows("#domain-list", "example.com/welcome")
	p.accessible("domains")

	p.part("links")
	p.run(`$("#create [name=domain]").value = "go.example.com"`)
	p.click("#show-options")
	p.fill("#create [name=alias]", "jobs")
	p.enter("#create [name=url]", "example.com/careers")
	p.lists("#link-list .name", "example.com/careers|go.dev")
	p.accessible("domain-links")
	const row = `[data-key="go.example.com/jobs"]`
	p.click(row + " .name")
	p.shows("#link-facts", "example.com/careers")
	p.until(`$("#link-qr img").naturalWidth > 0`)
	p.click("#to-links", "#files")
	p.choose("#menu", "Export")
	if file := p.download(p.confirm); !strings.Contains(file, ",go.example.com\n") || !strings.Contains(file, "go.dev") {
		t.Errorf("exported %s", file)
	}
	p.click(row+" input", "#bulk-delete")
	p.confirm()
	p.lists("#link-list .name", "go.dev")

	p.part("domains")
	p.click(`#domain-list [data-key="go.example.com"] button`)
	p.choose("#menu", "Delete")
	p.confirm()
	p.shows("#domain-count", "1 domain")
	p.quiet("status of 400")
}
