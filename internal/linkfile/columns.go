package linkfile

import (
	"fmt"
	"slices"
	"strings"
)

// The fields that a column can contain, in addition to those of client.NewLink.
const (
	fieldKey      = "key"      // the key in a kgs export
	fieldCode     = "code"     // the short code in another product
	fieldShort    = "short"    // a short URL, which ends with the short code
	fieldCustom   = "custom"   // the same with a custom code, which is preferred
	fieldDomain   = "domain"   // the host of the short URL
	fieldVisits   = "visits"   // visits so far, to compare with max_visits
	fieldDisabled = "disabled" // whether the link is disabled
	fieldLocked   = "locked"   // whether the link has a password
)

// fieldNames lists the names of columns and members for each field, in normal form. If a file has several
// columns for a field, the first name in the list wins.
var fieldNames = []struct {
	field string
	names []string
}{
	{"url", []string{"longurl", "originalurl", "destinationurl", "destination", "targeturl", "target", "redirecturl", "longlink", "url", "urls", "link", "links"}},
	{fieldKey, []string{"key"}},
	{"alias", []string{"alias"}},
	{fieldCode, []string{"shortcode", "keyword", "slashtag", "slug", "backhalf", "shortid", "path", "address", "customalias", "customslug", "code"}},
	{fieldCustom, []string{"customlink", "custombitlink", "custombitlinks"}},
	{fieldShort, []string{"shorturl", "shortlink", "bitlink", "tinyurl", "shortenedurl", "shortenedlink", "short", "link", "url"}},
	{fieldDomain, []string{"domain"}},
	{"title", []string{"title", "linktitle", "name"}},
	{"tags", []string{"tags", "tag", "labels"}},
	{"redirect", []string{"redirect"}},
	{"expires_at", []string{"expiresat", "validuntil", "expirein", "expirationdate", "expires"}},
	{"not_before", []string{"notbefore", "validsince"}},
	{"max_visits", []string{"maxvisits", "clickslimit"}},
	{fieldVisits, []string{"visits", "visitssummary", "visitscount"}},
	{"forward_query", []string{"forwardquery", "forwardparameters"}},
	{fieldDisabled, []string{"isdisabled", "banned", "paused"}},
	{fieldLocked, []string{"haspassword", "secretkey"}},
	{"password", []string{"password"}},
	{"password_hash", []string{"passwordhash"}},
	{"rules", []string{"rules"}},
}

// product describes the files of another link shortener.
type product struct {
	name string
	// Each of signs is a set of columns that identifies the product. A name that is not in normal form must
	// occur in exactly this spelling.
	signs [][]string
	// fields are names with another meaning than in fieldNames.
	fields map[string]string
	// separators are the characters that can separate the tags in a cell.
	separators string
	forwards   bool     // links forward queries unless a row says otherwise
	headless   []string // the columns of a table without a header row
}

const anySeparator = ",;|"

// products is ordered: the most specific signs come first.
var products = []*product{
	{ // the table links: github.com/cydrobolt/polr
		name: "polr", separators: anySeparator,
		signs: [][]string{{"longurl", "shorturl", "secretkey"}, {"longurl", "shorturl", "iscustom"}},
	},
	{ // https://tiny.cc/tiny/csv_examples
		name: "tiny.cc", separators: anySeparator,
		signs:  [][]string{{"longurl", "shorturl", "note"}, {"url", "shortid"}, {"url", "shorturl", "note"}},
		fields: map[string]string{"note": "title"},
	},
	{
		// The web client's export, the importer's CSV (github.com/shlinkio/shlink-importer) and the table
		// short_urls. Older exports of the web client separate tags with commas, and contain the short code
		// only as part of the short URL.
		name: "shlink", separators: "|,", forwards: true,
		signs: [][]string{{"longurl", "shortcode"}, {"originalurl", "shortcode"}, {"longurl", "shorturl", "visits"}, {"longUrl", "shortUrl"}},
	},
	{
		// The table yourls_url. The columns source and target are those of the plugin,
		// github.com/GautamGupta/YOURLS-Import-Export.
		name: "yourls", separators: anySeparator,
		signs:    [][]string{{"keyword", "url"}, {"source", "target"}, {"shorturl", "url", "timestamp"}, {"shorturl", "url", "clicks"}},
		fields:   map[string]string{"source": fieldShort},
		headless: []string{"keyword", "url", "title", "timestamp", "ip", "clicks"},
	},
	{ // all links, selected links, and the API: support.bitly.com, dev.bitly.com
		name: "bitly", separators: ",",
		signs: [][]string{{"destinationurl", "customlink"}, {"longurl", "bitlink"}, {"longurl", "link"}, {"longurl", "custombitlinks"}, {"longurl", "custombitlink"}},
	},
	{ // CSV and API: github.com/dubinc/dub
		name: "dub", separators: anySeparator,
		signs:  [][]string{{"destinationurl", "shortlink"}, {"url", "key", "domain"}},
		fields: map[string]string{"key": fieldCode},
	},
	{ // the table links and the API: github.com/thedevs-network/kutt
		name: "kutt", separators: anySeparator,
		signs:  [][]string{{"target", "address"}},
		fields: map[string]string{"description": "title"},
	},
	{ // developers.rebrandly.com/docs/link-entity
		name: "rebrandly", separators: anySeparator,
		signs: [][]string{{"destination", "slashtag"}, {"destination", "shorturl"}},
	},
	{ // developers.short.io
		name: "short.io", separators: anySeparator,
		signs:  [][]string{{"originalurl", "path"}, {"originalurl", "shorturl"}},
		fields: map[string]string{"clicks": fieldVisits, "redirecttype": "redirect"},
	},
	{
		name: "tinyurl", separators: anySeparator,
		signs:  [][]string{{"longurl", "tinyurl"}, {"url", "tinyurl"}},
		fields: map[string]string{"alias": fieldCode},
	},
}

// ruleNames are columns of a list of redirect rules, such as source,target,code.
var ruleNames = []string{"source", "sourceurl", "from", "regex"}

// ownNames are columns of a kgs export that an import ignores without a note.
var ownNames = []string{"shorturl", "createdat", "updatedat", "visits", "visitsleft", "owner", ReasonColumn}

// columns describes the columns of a table, or the members of a JSON object.
type columns struct {
	product  *product // nil: kgs or unknown
	names    []string
	fields   []string // by column; "": the column is ignored
	used     []int    // the columns that have or had a field, in order; a sheet can have thousands of others
	exact    bool     // kgs wrote the file, so every character counts
	export   bool     // exact, and isExport holds; its domains are kept without --keep-domains
	ruleCode bool     // the column code may contain HTTP statuses instead of short codes
	typed    bool     // JSON members, to which Inert was not applied
}

// columnsOf maps names to fields. If format is "", it detects the product. ok is false if no column has URLs.
func columnsOf(names []string, format string) (c columns, ok bool) {
	c = columns{names: names, fields: make([]string, len(names))}
	has := map[string]int{} // the column of each name, plus 1
	for i, name := range slices.Backward(names) {
		name = strings.Trim(name, spaces)
		has[name], has[normal(name)] = i+1, i+1
	}
	delete(has, "")
	c.product = productOf(has, format)
	if has["password"] > 0 {
		delete(has, "secretkey") // beside a password, a secret key does not mean that the link is locked
	}
	if c.product != nil {
		for name, field := range c.product.fields {
			if at := has[name]; at > 0 {
				c.use(at-1, field)
			}
		}
	}
	for _, f := range fieldNames {
		if !c.has(f.field) {
			for _, name := range f.names {
				if at := has[name]; at > 0 && c.fields[at-1] == "" {
					c.use(at-1, f.field)
					break
				}
			}
		}
	}
	if at := has["code"]; at > 0 && c.fields[at-1] == fieldCode && slices.ContainsFunc(ruleNames, func(name string) bool { return has[name] > 0 }) {
		c.ruleCode = true
	}
	c.exact = c.product == nil && c.has(fieldKey) && has["url"] > 0
	if c.exact {
		c.export = isExport(has)
		c.drop("alias") // it says whether the key is an alias
	}
	if at := c.column("url"); at >= 0 && c.has(fieldCustom) && normal(names[at]) == "link" {
		c.fields[at] = fieldShort // an export of Bitly from which the destinations were removed
	}
	return c, c.has("url")
}

// productOf returns the product of a format, or if format is "", the first one whose signs match. It returns
// nil if there is none.
func productOf(has map[string]int, format string) *product {
	withoutKeys := has["url"] > 0 && has["alias"] > 0 && has["forward_query"] > 0
	if format == "" && (isExport(has) || withoutKeys) {
		return nil // although a column such as domain, note or clicks gives an export the signs of another product
	}
	for _, p := range products {
		isIt := func(sign []string) bool {
			return !slices.ContainsFunc(sign, func(name string) bool { return has[name] == 0 })
		}
		if p.name == format || format == "" && slices.ContainsFunc(p.signs, isIt) {
			return p
		}
	}
	return nil
}

// isExport reports whether the columns are those of a kgs export, of which some may have been removed.
func isExport(has map[string]int) bool {
	return has["url"] > 0 && has["key"] > 0 && (has["alias"] > 0 || has["has_password"] > 0 && has["password_hash"] > 0)
}

// use gives a column a field.
func (c *columns) use(column int, field string) {
	c.fields[column] = field
	if at, found := slices.BinarySearch(c.used, column); !found {
		c.used = slices.Insert(c.used, at, column)
	}
}

// column returns the first column with a field, or -1.
func (c *columns) column(field string) int {
	for _, at := range c.used {
		if c.fields[at] == field {
			return at
		}
	}
	return -1
}

func (c *columns) has(field string) bool { return c.column(field) >= 0 }

// cell returns the tidy cell of a field. It is "" if no column has the field, or if the row ends before that column.
func (c *columns) cell(cells []string, field string) string {
	if at := c.column(field); at >= 0 && at < len(cells) {
		return c.tidy(field, cells[at])
	}
	return ""
}

func (c *columns) drop(field string) {
	if at := c.column(field); at >= 0 {
		c.fields[at] = ""
	}
}

const (
	noteNewKeys = "the links get new keys; use --keep-codes to keep their short codes"
	noteNoCodes = "the links get new keys: no column is known to have short codes; call it alias"
)

// notes returns notes about the columns and short codes that are not imported.
func (c *columns) notes(keep keeping) (notes []string) {
	if ignored := c.ignored(); len(ignored) > 0 {
		notes = append(notes, fmt.Sprintf("format %s; ignored columns: %s", c.format(), strings.Join(ignored, ", ")))
	}
	hasCodes := c.has(fieldCode) || c.has(fieldShort) || c.has(fieldCustom)
	switch {
	case !keep.codes && !c.exact && hasCodes:
		notes = append(notes, noteNewKeys)
	case keep.codes && len(notes) > 0 && !hasCodes && !c.has(fieldKey) && !c.has("alias"):
		notes = append(notes, noteNoCodes)
	}
	if c.has(fieldDomain) && !c.export && !keep.domains {
		notes = append(notes, noteOneDomain)
	}
	return notes
}

// ignored returns the names of the ignored columns, except for those that are expected in a kgs export.
func (c *columns) ignored() (names []string) {
	for i, name := range c.names {
		own := c.product == nil && (slices.Contains(ownNames, normal(name)) || normal(name) == "alias")
		if c.fields[i] == "" && strings.Trim(name, spaces) != "" && !own {
			names = append(names, name)
		}
	}
	return names
}

func (c *columns) format() string {
	if c.product == nil {
		return "csv"
	}
	return c.product.name
}

// normal returns a name in normal form: Long URL, long_url and longUrl all become longurl.
func normal(name string) string {
	return noSeparators.Replace(strings.ToLower(strings.Trim(name, spaces)))
}

var noSeparators = strings.NewReplacer(" ", "", "_", "", "-", "")
