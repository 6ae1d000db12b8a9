package linkfile

import (
	"fmt"
	"strconv"
	"strings"
)

// pages finds out from the members around the rows whether an API has more of them. A file can
// have several pages, so the last one decides.
type pages struct {
	count    int
	next     string // the member that points to a further page
	complete bool   // a member says that there is none
	total    int    // of rows
	current  int    // the number of the page, and that of the last one
	last     int
}

var (
	nextNames     = wordSet("next nextpage nextpageurl nexturl nextlink nextcursor nexttoken nextpagetoken cursor searchafter")
	moreNames     = wordSet("hasmore hasnext hasnextpage more")
	completeNames = wordSet("listcomplete islast islastpage last")
	totalNames    = wordSet("total totalitems totalcount totallinks totalresults totalelements count")
	currentNames  = wordSet("page currentpage")
	lastNames     = wordSet("pagescount pagecount totalpages lastpage pages")
)

func (p *pages) begin() { *p = pages{count: p.count + 1} }

// add reads a member that belongs to no row.
func (p *pages) add(path, value string) {
	name := normal(path[strings.LastIndexByte(path, '.')+1:])
	set, notFlag := flagOf(value)
	n, _ := strconv.Atoi(value)
	switch parents := normal(path); {
	case strings.Contains(parents, "clicks.") || strings.Contains(parents, "visits."):
	case nextNames[name] && !isUnset(value):
		p.next = path
	case notFlag == nil && n == 0 && (moreNames[name] || completeNames[name]):
		p.complete = set == completeNames[name]
		if !p.complete {
			p.next = path
		}
	case totalNames[name]:
		p.total = max(p.total, n)
	case currentNames[name]:
		p.current = n
	case lastNames[name]:
		p.last = n
	}
}

// note returns a note if the file has, or may have, only some of the rows.
func (p *pages) note(rows int, of *product) string {
	const start, advice = "the file is only the first page of an API's answer, or some of its pages: ", "; fetch the other pages and import them too"
	switch {
	case p.total > rows:
		return fmt.Sprintf("%sit has %d of %d links%s", start, rows, p.total, advice)
	case p.current > 0 && p.last > p.current:
		return fmt.Sprintf("%sit ends with page %d of %d%s", start, p.current, p.last, advice)
	case p.next != "" && !p.complete:
		return fmt.Sprintf("%s%q says that more follow%s", start, p.next, advice)
	case p.count == 0 && rows == of.pageSize:
		return fmt.Sprintf("the file may be only the first page of an API's answer: it has %d links, as many as a page of %s", rows, of.name)
	}
	return ""
}
