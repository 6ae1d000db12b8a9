package browser

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// inventedLinks are rows of alias, URL, title, tags and visits.
var inventedLinks = []string{
	"spring,https://shop.example.com/sale/spring,Spring sale,shop;mail,18704",
	",https://example.com/blog/new-office,We have moved,blog,2315",
	"app,https://example.com/download,Get the app,print,9482",
	"jobs,https://example.com/careers,Work with us,print,4127",
	",https://shop.example.com/gift-cards,Gift cards,shop,1208",
}

// inventedVisits fills the reports of visits, because a new cluster has no past.
const inventedVisits = `
	if (!url.includes("v1/visits")) return;
	const report = await (await node(url, options)).json();
	if (!report.periods) return;
	report.periods.forEach((period, i) => { period.visits = Math.round((420 + 14 * i + (i * 7919) % 170) * (i % 7 > 4 ? 0.55 : 1)); });
	const visits = report.visits = report.periods.reduce((sum, period) => sum + period.visits, 0);
	const shares = (names) => names.split(",").map((name, i) => ({ name, visits: Math.round(visits * [0.46, 0.27, 0.18, 0.09][i]) }));
	report.bots = 1342;
	Object.assign(report.details, { visits, countries: shares("US,DE,JP,BR"), referrers: shares("direct,news.example,mail.example,blog.example"),
		browsers: shares("Chrome,Safari,Firefox,Edge"), systems: shares("Android,iOS,Windows,macOS") });
	return Response.json(report)`

// TestScreenshots takes the pictures of the manual: make screenshots.
func TestScreenshots(t *testing.T) {
	dir := os.Getenv("KGS_SCREENSHOTS")
	if dir == "" {
		t.Skip("make screenshots runs this")
	}
	findBrowser(t)
	node := proc.Start(t, 3, "--base-url", "https://s.example.com").Leader()
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	file := "alias,url,title,tags,total_visits,created_at\n"
	for i, row := range inventedLinks {
		file += row + "," + time.Now().AddDate(0, 0, -2-6*i).Format(time.DateOnly) + "\n"
	}
	kgs("links import " + tempFile(t, file))

	p := open(t, 1100, node.URL+"/ui/#links")
	p.shows("#links", "18,704")
	p.picture(filepath.Join(dir, "links.png"), 538)

	p.intercept(inventedVisits)
	p.run(`location.hash = "#visits"`)
	p.shows("#tops", "Germany")
	p.picture(filepath.Join(dir, "visits.png"), 588)

	kgs("keyspace create gifts --redeemable --restricted --prefix G- --alphabet crockford32 --length 12 --check")
	kgs("keys take -n 250 --keyspace gifts --label newsletter")
	taken := kgs("keys take -n 1000 --keyspace gifts --label spring --ttl 90d") // with a note about the expiry
	codes := regexp.MustCompile(`G-\w+`).FindAllString(taken, -1)
	for i, code := range codes[:3] {
		kgs(fmt.Sprintf("codes redeem %s --keyspace gifts --reference order-%d", code, 1001+i))
	}
	p.run(`location.hash = "#vouchers"`)
	p.shows("[data-key=labels] tbody", "spring")
	p.enter("#check-code [name=code]", codes[0])
	p.shows("#code-state", "order-1001")
	p.run(`$("#checking").scrollIntoView()`)
	p.picture(filepath.Join(dir, "vouchers.png"), 615)

	p.run(`location.hash = "#cluster"`)
	p.shows("#cluster", "n3")
	p.picture(filepath.Join(dir, "cluster.png"), 526)

	p.run(inventedKeyspace)
	p.streamKeyspaces(newestCommands)
	p.run(`location.hash = "#keys";
		send([space({ prefix: "O-", issued: 612480, left: 204105, excluded: 181915, lost: 1500, rate: 0.0162, exhausted_in_seconds: 126e5 })])`)
	p.shows("#spaces", "204,105")
	p.picture(filepath.Join(dir, "keys.png"), 550)
}

// picture saves a screenshot with few colors, which makes the file small.
func (p *page) picture(path string, height int64) {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(p.width, height))
	p.run(`document.activeElement.blur()`)
	p.until(`!$("#progress")`)
	data, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.t.Fatal(err)
	}
	full, err := png.Decode(bytes.NewReader(data))
	if err != nil {
		p.t.Fatal(err)
	}
	small := image.NewPaletted(full.Bounds(), commonColors(full))
	draw.Draw(small, small.Rect, full, image.Point{}, draw.Src)
	var file bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&file, small); err != nil {
		p.t.Fatal(err)
	}
	if file.Len() > 60_000 {
		p.t.Errorf("%s has %d bytes, want at most 60,000", path, file.Len())
	}
	if err := os.WriteFile(path, file.Bytes(), 0o644); err != nil {
		p.t.Fatal(err)
	}
}

// commonColors returns the 256 most frequent colors of an image.
func commonColors(m image.Image) color.Palette {
	count := map[color.Color]int{}
	for y := range m.Bounds().Dy() {
		for x := range m.Bounds().Dx() {
			count[m.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(count), func(a, b color.Color) int { return cmp.Compare(count[b], count[a]) })
	return colors[:min(len(colors), 256)]
}
