package browser

import (
	"fmt"
	"slices"
	"testing"
)

// frame describes the heading and the width of the open view.
const frame = `(() => {
	const view = $("main > section"), heading = $("main h1");
	const outer = view.getBoundingClientRect(), inner = heading.getBoundingClientRect();
	return JSON.stringify({
		left: outer.left, width: outer.width, font: getComputedStyle(heading).font,
		headingLeft: inner.left - outer.left, headingTop: inner.top - outer.top,
	});
})()`

// TestFrame checks that all views have the same heading and width, and that the tabs show where the user is.
func TestFrame(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "links", "create", "https://go.dev/", "--title", "Go", "--tag", "go", "--tag", "docs")

	daily := []string{"links", "visits", "tags", "keys", "vouchers"}
	administration := []string{"cluster", "domains", "webhooks", "tokens"}
	for _, width := range widths {
		t.Run(fmt.Sprint(width), func(t *testing.T) {
			p := open(t, width, node.URL+"/ui/")
			p.signIn(admin, "admin")
			p.lists(".top nav a", "Keys|Vouchers|Cluster|Links|Visits|Tags")
			p.lists("main h1", "Keys")

			p.part("links")
			p.lists("#visits-column", "Visits")
			want := evaluate[string](p, frame)

			for _, view := range slices.Concat(administration, daily) {
				p.part(view)
				p.until(`!$("#progress")`)
				p.fits()
				p.shoot("frame-" + view)
				if got := evaluate[string](p, frame); got != want {
					t.Errorf("%s has the frame %s, want %s", view, got, want)
				}

				current, subtabs := p.text("main h1"), ""
				if view == "cluster" {
					current = "Status"
				}
				if slices.Contains(administration, view) {
					current, subtabs = "Cluster|"+current, "Status|Domains|Webhooks|Tokens|API"
				}
				p.lists("nav [aria-current]", current)
				p.lists(".subtabs a", subtabs)
			}
			p.quiet("status of 401", "status of 503")
		})
	}
}

// People have bookmarked the addresses of the views, so these stay when the tabs move.
func TestAddressesOfViews(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/")
	p.lists("main h1", "Keys")

	for _, view := range []string{"links", "visits", "tags", "keys", "vouchers", "cluster", "domains", "webhooks"} {
		p.run(fmt.Sprintf(`location.hash = %q`, view))
		p.until(fmt.Sprintf(`$("main > section").id === %q`, view))
	}
}
