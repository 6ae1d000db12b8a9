package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A user reads about the API at /docs and sends a request from there.
func TestDocs(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	c := proc.Start(t, 1)
	for i, width := range widths {
		theme := []string{"dark", "light"}[i]
		t.Run(fmt.Sprint(theme, width), func(t *testing.T) {
			p := open(t, width, c.Nodes[0].URL+"/docs")
			evaluate[int](p, fmt.Sprintf(`localStorage.setItem("kgs-theme", %q), 0`, theme))
			p.do(chromedp.Reload())
			p.until(`document.querySelector("#codes")`)
			p.fits()
			p.shoot("docs-" + theme)
			evaluate[int](p, `location.hash = "takeKeys", 0`)
			p.until(`document.querySelector("#takeKeys .try")`)
			p.shoot("docs-operation-" + theme)
			if curl := p.text("#takeKeys .curl code"); !strings.HasPrefix(curl, "curl -X POST ") || !strings.HasSuffix(curl, c.Nodes[0].URL+"/v1/keys") {
				t.Errorf("the page shows: %s", curl)
			}
			p.do(chromedp.Click(chromedp.CSS("#takeKeys .try .primary")))
			p.until(`document.querySelector("#takeKeys .try pre").innerText.match(/^201\n[^]*"keys": \[\n/)`)
			p.shoot("docs-answer-" + theme)
			evaluate[int](p, `document.querySelectorAll("details").forEach((d) => { d.open = true; }), 0`)
			p.until(`[...document.querySelectorAll(".op")].every((op) => op.querySelector(".try"))`)
			p.fits()
			if evaluate[bool](p, `document.body.innerText.includes("|---")`) {
				t.Error("a table is shown as Markdown source")
			}
			// Endless streams and files are only available with curl.
			if ops := evaluate[string](p, `[...document.querySelectorAll(".op:not(:has(.try .primary))")].map((op) => op.id).join(" ")`); ops != "watchLinks redirectPost redirectPut redirectPatch redirectDelete watchCluster saveSnapshot restoreSnapshot" {
				t.Errorf("operations without a Send button: %s", ops)
			}
			p.quiet()
		})
	}
}
