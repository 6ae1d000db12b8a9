package linkfile

import (
	"cmp"
	"strings"
)

// keeping says what to keep of the short URLs of another product.
type keeping struct{ codes, domains bool }

func (o Options) keeping() keeping { return keeping{o.KeepCodes, o.KeepDomains} }

const noteOneDomain = "all links go to one domain; use --keep-domains to keep theirs"

// domain returns the domain of a row: its own cell, or else the host of its short URL. An empty cell is the
// default domain.
func (c *columns) domain(cells []string, keep keeping) string {
	cell := func(field string) string { return c.cell(cells, field) }
	switch {
	case !c.export && !keep.domains:
		return ""
	case c.exact || c.has(fieldDomain) && !strings.HasPrefix(cell(fieldDomain), "{"): // Rebrandly has an object
		return cell(fieldDomain)
	}
	short := cmp.Or(append(splitTags(cell(fieldCustom), ","), cell(fieldShort))...)
	if _, rest, ok := strings.Cut(short, "://"); ok {
		short = rest
	}
	if host, _, ok := strings.Cut(short, "/"); ok {
		return host
	}
	return ""
}
