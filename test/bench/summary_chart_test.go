package bench

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// The layout of the summary's chart, in pixels.
const (
	chartAxis       = 640
	chartLongestBar = 110
	chartTop        = 36
	chartLineHeight = 24
)

// ratioChart collects the elements of an SVG image, line by line.
type ratioChart struct {
	elements strings.Builder
	y        int     // top of the next line
	widest   float64 // logarithm of the ratio that gets the longest bar
}

// summaryChart draws a bar for each ratio, as SVG. The scale is logarithmic, so a loss looks as large as the same gain.
func summaryChart(sections []rowGroup) string {
	c := &ratioChart{y: chartTop, widest: 1}
	for _, section := range sections {
		for _, r := range section.rows {
			if r.Ratio != 0 {
				c.widest = max(c.widest, math.Abs(math.Log(r.Ratio)))
			}
		}
	}

	c.text(chartAxis-8, 20, "end", "kgs is slower")
	c.text(chartAxis+8, 20, "start", "kgs is faster")
	for _, section := range sections {
		c.title(section.title)
		for _, r := range section.rows {
			if r.Ratio != 0 {
				c.bar(r)
			}
		}
	}

	const image = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 800 %d" font-family="sans-serif" font-size="13" fill="#222">
<rect width="100%%" height="100%%" fill="#fff"/>
%s<path d="M%d 8V%d" stroke="#222"/>
</svg>
`
	return fmt.Sprintf(image, c.y+8, &c.elements, chartAxis, c.y)
}

func (c *ratioChart) title(words string) {
	c.y += chartLineHeight / 3
	fmt.Fprintf(&c.elements, `<text x="12" y="%d" font-weight="bold">%s</text>`+"\n", c.y+13, html.EscapeString(words))
	c.y += chartLineHeight
}

func (c *ratioChart) bar(r Row) {
	speedup := r.Ratio
	if r.AtMost {
		speedup = 1 / speedup
	}

	width := chartLongestBar * math.Abs(math.Log(speedup)) / c.widest
	left, label, anchor, color := float64(chartAxis), chartAxis+width+6, "start", "#2166ac"
	if speedup < 1 {
		left = chartAxis - width
		label = chartAxis - width - 6
		anchor = "end"
		color = "#d6604d"
	}

	c.text(12, c.y+13, "start", r.What)
	c.text(320, c.y+13, "start", r.Rival)
	fmt.Fprintf(&c.elements, `<rect x="%.0f" y="%d" width="%.0f" height="16" fill="%s"/>`+"\n", left, c.y, width, color)
	c.text(label, c.y+13, anchor, fmt.Sprintf("%.1f×", max(speedup, 1/speedup)))
	c.y += chartLineHeight
}

func (c *ratioChart) text(x float64, y int, anchor, words string) {
	fmt.Fprintf(&c.elements, `<text x="%.0f" y="%d" text-anchor="%s">%s</text>`+"\n", x, y, anchor, html.EscapeString(words))
}
