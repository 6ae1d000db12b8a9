package linkfile

import "slices"

// product is what we know of the files of a link shortener, beyond the names in Fields and
// risks. All names are in normal form.
type product struct {
	name string
	// Each of signs is a set of columns that identifies the product. A name after = must
	// occur in exactly this spelling, which people do not type.
	signs [][]string
	// fields are names with another meaning than in Fields.
	fields map[string]string
	// harmless are columns that look as if they could change a link, but do not. A name
	// includes its nested members.
	harmless []string
	// redirects are columns that send some visitors elsewhere, in a way that cannot be imported.
	redirects []string
	// separators are the characters that can separate the tags in a cell. Default: anySeparator.
	separators string
	bareCodes  bool   // its column of short URLs has only short codes
	forwards   bool   // links forward queries unless a row says otherwise
	limit      string // the column with the visit limit, if links can have one
	inert      bool   // its tables guard against formulas, as Inert does
	host       string // the domain that all its customers share, and that none can take along
	pageSize   int    // of an API whose answers do not say whether more follow
}

const anySeparator = ",;|"

// generic stands for kgs, and for spreadsheets, scripts and products that have none of the signs.
var generic = &product{inert: true}

// products is ordered: the most specific signs come first.
var products = []*product{
	{ // the table links: github.com/cydrobolt/polr
		name:      "polr",
		bareCodes: true,
		signs:     [][]string{{"longurl", "shorturl", "secretkey"}, {"longurl", "shorturl", "iscustom"}},
	},
	{ // https://tiny.cc/tiny/csv_examples
		name:   "tiny.cc",
		host:   "tiny.cc",
		signs:  [][]string{{"longurl", "shorturl", "note"}, {"url", "shortid"}, {"url", "shorturl", "note"}},
		fields: map[string]string{"note": fieldTitle},
	},
	{
		// These signs match three kinds of files from Shlink: the export of its web client, the CSV file for its
		// importer (github.com/shlinkio/shlink-importer), and a dump of its database table short_urls. Older exports of
		// the web client separate tags with commas, and contain the short code only as part of the short URL.
		name:       "shlink",
		separators: "|,",
		forwards:   true,
		limit:      "maxvisits",
		signs: [][]string{
			{"=longUrl", "=shortCode"}, {"=longUrl", "=shortUrl"}, {"=original_url", "=short_code"},
			{"longurl", "shortcode", "domain", "title", "tags"},
			{"longurl", "shorturl", "createdat", "title", "tags", "visits"},
			{"originalurl", "shortcode", "datecreated"},
		},
		redirects: []string{"hasredirectrules"},
	},
	{
		// The table yourls_url. The columns source and target are those of the plugin,
		// github.com/GautamGupta/YOURLS-Import-Export.
		name: "yourls",
		signs: [][]string{
			{"=keyword", "=url"}, {"keyword", "url", "timestamp"}, {"keyword", "url", "ip"}, {"source", "target"},
			{"=shorturl", "url", "clicks"}, {"shorturl", "url", "timestamp"},
		},
		fields: map[string]string{"source": fieldShort},
	},
	{ // all links, selected links, and the API: support.bitly.com, dev.bitly.com
		name:       "bitly",
		separators: ",",
		host:       "bit.ly",
		signs: [][]string{
			{"destinationurl", "customlink"}, {"longurl", "bitlink"}, {"longurl", "custombitlinks"}, {"longurl", "custombitlink"},
			{"=long_url", "link"}, {"longurl", "link", "customlink"}, {"longurl", "link", "createdat"}, {"longurl", "link", "datecreated"},
		},
		harmless:  []string{"references"},
		redirects: []string{"deeplinks"},
	},
	{ // CSV and API: github.com/dubinc/dub
		name:      "dub",
		inert:     true,
		host:      "dub.sh",
		pageSize:  100,
		signs:     [][]string{{"destinationurl", "shortlink"}, {"url", "key", "domain"}},
		fields:    map[string]string{"key": fieldCode},
		harmless:  []string{"video"}, // of the preview
		redirects: []string{"testvariants", "expiredurl"},
	},
	{ // the table links and the API: github.com/thedevs-network/kutt
		name:   "kutt",
		host:   "kutt.it",
		signs:  [][]string{{"target", "address"}},
		fields: map[string]string{"description": fieldTitle},
	},
	{ // developers.rebrandly.com/docs/link-entity
		name:     "rebrandly",
		host:     "rebrand.ly",
		pageSize: 25,
		signs:    [][]string{{"destination", "slashtag"}, {"destination", "shorturl"}},
		harmless: []string{"domain"}, // its settings
	},
	{ // developers.short.io
		name:      "short.io",
		limit:     "clickslimit",
		signs:     [][]string{{"originalurl", "path"}, {"originalurl", "shorturl"}},
		fields:    map[string]string{"clicks": fieldVisits, "redirecttype": fieldRedirect},
		harmless:  []string{"passwordcontact"},
		redirects: []string{"spliturl", "expiredurl"},
	},
	{
		name:     "tinyurl",
		host:     "tinyurl.com",
		signs:    [][]string{{"longurl", "tinyurl"}, {"url", "tinyurl"}},
		fields:   map[string]string{"alias": fieldCode},
		harmless: []string{"analytics"},
	},
}

// productOf returns the product of a format, or if format is "", the first one whose signs match.
func productOf(has map[string]int, format string) *product {
	isIt := func(sign []string) bool {
		return !slices.ContainsFunc(sign, func(name string) bool { return has[name] == 0 })
	}

	for _, p := range products {
		if p.name == format || format == "" && slices.ContainsFunc(p.signs, isIt) {
			return p
		}
	}
	return generic
}

// ruleNames are columns of a list of redirect rules, such as source,target,code.
var ruleNames = []string{"source", "sourceurl", "from", "regex"}

// derivedNames are members of a kgs link that follow from the others, or mean nothing in
// another cluster.
var derivedNames = []string{"version", "visitsleft", "deletesat", "peoplevisits"}

// exportNames are columns of an export of kgs that people do not type beside a key.
var exportNames = []string{"short_url", "created_at", "updated_at", "total_visits", "has_password", "password_hash", "created_by"}

// ownMembers are the members of a kgs link in JSON.
var ownMembers = []string{"url", "alias", "title", "tags", "redirect", "expires_at", "not_before", "max_visits", "forward_query",
	"rules", "password", "password_hash", "has_password", "key", "domain", "short_url", "created_at", "updated_at", "visits",
	"visits_left", "total_visits", "people_visits", "owner", "created_by", "updated_by", "version", "paused", "deletes_at", "read_only", "ttl", "keyspace"}
