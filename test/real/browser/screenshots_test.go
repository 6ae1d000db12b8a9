package browser

import (
	"bytes"
	"cmp"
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

// inventedKeyspaces are those of a shop after some years.
const inventedKeyspaces = `
	const lasting = (fields) => space({ ...fields, exhausted_in_seconds: fields.left / fields.rate < 3e9 ? fields.left / fields.rate : null });
	const [digits, upper] = ["0123456789", "ABCDEFGHJKMNPQRSTVWXYZ"];
	cluster.nodes.forEach((n, i) => Object.assign(n, {
		version: "dev", disk_free_bytes: (71 - i) * 2 ** 30, disk_total_bytes: 100 * 2 ** 30,
		last_backup_at: new Date(Date.now() - 40 * 60e3), certificate_expires_at: new Date(Date.now() + 200 * 86400e3),
	}));
	send([
		lasting({ prefix: "O-", issued: 612480, left: 204105, excluded: 181915, lost: 1500, rate: 0.0162 }),
		lasting({ name: "default", alphabet: digits + upper + upper.toLowerCase(), size: 62 ** 6, issued: 4821903, left: 62 ** 6 - 4821903, rate: 0.2, grows: true }),
		lasting({ name: "invoices", prefix: "INV-", length: 7, size: 1e7, issued: 3250817, left: 6749183, rate: 0.03 }),
		lasting({ name: "tracking", alphabet: digits + upper, length: 7, size: 32 ** 7, issued: 9.1e9, left: 32 ** 7 - 9.1e9, rate: 85 }),
		lasting({ name: "gifts", alphabet: digits + upper, prefix: "G-", length: 12, check: true, size: 32 ** 12, issued: 3701, left: 32 ** 12, rate: 0.001,
			redeemable: true, restricted: true, codes: { issued: 3701, redeemed: 1268 } }),
	], [{
		...warning("KgsKeysLow", "orders"),
		parts: {
			headline: "the key space orders has 204,105 of 1,000,000 keys left",
			advice: [
				{ text: "Allow longer keys.", command: "kgs keyspace update orders --grow=true" },
				{ text: "Or move its users to another key space and retire it." },
			],
		},
	}])`

// inventedRedemptions gives the batches a past.
const inventedRedemptions = `
	if (!url.includes("/takes")) return;
	const page = await (await node(url, options)).json();
	page.takes.forEach((take, i) => {
		take.codes.redemptions = [84, 1012, 318, 172][i];
		take.created_at = new Date(Date.now() - (2 + 11 * i) * 86400e3);
	});
	return Response.json(page)`

// TestScreenshots takes the pictures of the manual: make screenshots.
func TestScreenshots(t *testing.T) {
	dir := os.Getenv("KGS_SCREENSHOTS")
	if dir == "" {
		t.Skip("make screenshots runs this")
	}
	findBrowser(t)
	node := proc.Start(t, 3, "--base-url", "https://s.example.com", "--auth", "off").Leader()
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

	kgs("keyspace create gifts --redeemable --restricted --prefix G- --alphabet crockford32 --length 15 --check")
	kgs("keys take -n 200 --keyspace gifts --label apology")
	kgs("keys take -n 1 --keyspace gifts --label podcast --uses 500 --ttl 30d")
	kgs("keys take -n 2500 --keyspace gifts --label newsletter --ttl 60d")
	taken := kgs("keys take -n 1000 --keyspace gifts --label spring --ttl 90d") // with a note about the expiry
	code := regexp.MustCompile(`G-\w+`).FindString(taken)
	kgs("codes redeem " + code + " --keyspace gifts --reference order-1001")

	p.inventCluster(newestCommands)
	p.run(inventedKeyspaces)
	p.run(`location.hash = "#keys"`)
	p.shows("#spaces", "204,105")
	p.picture(filepath.Join(dir, "keys.png"), 460)

	p.run(`location.hash = "#keys/orders"`)
	p.shows("#keyspace", "204,105")
	p.picture(filepath.Join(dir, "keyspace.png"), 648)

	p.run(`location.hash = "#cluster"`)
	p.shows("#cluster", "n3")
	p.picture(filepath.Join(dir, "cluster.png"), 716)

	p.run(`send(spaces, [])`)
	p.intercept(inventedRedemptions)
	p.run(`location.hash = "#vouchers"`)
	p.shows("#code-list", "spring")
	p.enter("#check-code [name=code]", code)
	p.shows("#code-state", "order-1001")
	p.picture(filepath.Join(dir, "vouchers.png"), 650)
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

// commonColors returns 256 frequent colors of an image. Every kind of color gets one, or a single red word would turn gray.
func commonColors(m image.Image) color.Palette {
	count := map[color.Color]int{}
	for y := range m.Bounds().Dy() {
		for x := range m.Bounds().Dx() {
			count[m.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(count), func(a, b color.Color) int { return cmp.Compare(count[b], count[a]) })

	var firsts, others color.Palette
	seen := map[[3]uint32]bool{}
	for _, c := range colors {
		r, g, b, _ := c.RGBA()
		kind := [3]uint32{r >> 13, g >> 13, b >> 13}
		if seen[kind] {
			others = append(others, c)
		} else {
			firsts = append(firsts, c)
		}
		seen[kind] = true
	}
	return append(firsts, others...)[:min(len(colors), 256)]
}
