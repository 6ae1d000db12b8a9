package linkfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// codes are the cells of a row that tell its short URLs.
type codes struct {
	key, alias, code, short, domain string
	custom                          []string
	generated                       bool   // an export says that the key is no alias
	placeholder                     string // a cell that was read as empty

	host    string  // of the link's old short URL
	further []place // the result: the short URLs besides that of the link
}

// place is a short URL.
type place struct{ domain, alias string }

// maxCodes limits the links of one row.
const maxCodes = 100

var (
	errNoCode    = errors.New("the row has no short code to keep")
	errRoot      = errors.New("the row is the root of its domain, not a link: set that with 'kgs domains update --root-url', and leave the row out")
	errManyCodes = fmt.Errorf("the row has more than %d short codes: split it", maxCodes)
)

// ErrNoKey is the fault of a row without a key or a short code, with Options.Restore.
var ErrNoKey = errors.New("the row has no key")

// rootCode is what Dub calls the root of a domain.
const rootCode = "_root"

// placeholders are what people and programs write for a short URL that is missing, besides blankWords.
var placeholders = wordSet("none na n.a. <na> (null) tbd tba todo")

// likelyCodes are placeholders that people also choose as short codes, such as go/todo. In doubt, the import
// treats them as short codes, because losing a short link is worse than creating a needless one.
var likelyCodes = wordSet("none na tba tbd todo")

func isPlaceholder(cell string) bool {
	return isDashes(cell) || isBlank(cell) || len(cell) < 10 && placeholders[strings.ToLower(cell)]
}

func isDashes(cell string) bool { return strings.Trim(cell, "-–—") == "" }

// setCode reads a cell that tells a short URL or a part of it, unless it stands for an empty one.
func (d *draft) setCode(field, cell string) {
	c := d.c
	isTyped := c.product == generic && !c.export && !c.exact && !c.verbatim // by a person or a script
	hasURLs := field == fieldCustom || field == fieldShort && !c.product.bareCodes

	switch {
	case field == fieldDomain || !isPlaceholder(cell):
	case hasURLs && !likelyCodes[cell], isTyped && isDashes(cell):
		d.codes.placeholder = cell
		return
	case isTyped && d.m.takes(c, field): // among many codes, one may well be nan
		d.addNote(fmt.Sprintf("the key is %q, although that may stand for an empty cell", cell))
	}

	switch s := &d.codes; field {
	case fieldKey:
		s.key = cell
	case fieldAlias:
		if set, err := flagOf(cell); err == nil && d.isFlagAlias(cell) {
			s.generated = !set
		} else {
			s.alias = cell
		}
	case fieldCode:
		s.code = cell
	case fieldShort:
		s.short = cell
	case fieldCustom:
		s.custom = append(s.custom, splitTags(cell, anySeparator+" \r\n")...)
	case fieldDomain:
		if !strings.HasPrefix(cell, "{") { // Rebrandly has an object
			s.domain = cell
		}
	}
}

// isEmpty reports whether the row tells no short code.
func (s *codes) isEmpty() bool {
	return s.key == "" && s.alias == "" && s.code == "" && s.short == "" && len(s.custom) == 0
}

// isFlagAlias reports whether a word such as "true" or "no" in the column "alias" is a boolean value rather than the
// name of a link. The column has two meanings. In an export of kgs, it says whether the link's key is an alias. In
// other files, it holds the alias itself, and a link may well be named "no".
//
// The first of these rules that applies decides:
//  1. In a format with types, such as JSON, the value's type shows which is meant.
//  2. In an export of another shortener, the word is an alias.
//  3. If the row has a value in the column "key", as in an export of kgs, the word is a boolean.
//  4. If the other columns suggest an export of kgs from which somebody removed the keys, "true" and "false" are
//     booleans. So are a spreadsheet's translations, such as the German "WAHR". "yes" and "no" are not, because neither
//     kgs nor a spreadsheet writes a boolean that way.
//  5. In all other cases, the word is an alias.
func (d *draft) isFlagAlias(word string) bool {
	c := d.c
	switch {
	case c.typed:
		return c.flagAlias
	case c.product != generic:
		return false
	case c.cell(d.cells, fieldKey) != "":
		return true
	}

	hasOwnColumns := c.has(fieldKey) || c.has(fieldRedirect) || c.has(fieldForward) || c.has(fieldCreated) ||
		c.cell(d.cells, fieldShort) != "" || slices.Contains(c.names, fieldShort)
	return hasOwnColumns && truthWords[strings.ToLower(word)]
}

// setCodes gives the link its alias and its domain, and finds the further short URLs of the row.
func (d *draft) setCodes() error {
	s := &d.codes
	host, short := s.split(s.short)
	code := strings.Trim(s.code, "/")
	if code != "" {
		code = unmangled(code, short)
	}

	d.setDomain(host)
	d.setAlias(short)

	// The key and the alias are always kept, other short codes only on request.
	needsCode := d.m.KeepCodes && d.link.Alias == ""
	if d.link.Alias == rootCode && !d.c.export || needsCode && s.isRoot(code, short, d.m.firstHost) {
		return errRoot
	}

	switch {
	case !d.m.KeepCodes:
		d.dropCode(cmp.Or(short, code, strings.Join(s.custom, "")))
		return nil
	case d.m.Restore && d.c.export && d.link.Alias != "": // a column such as code is somebody's note
		return nil
	case len(s.custom) > 0:
		return d.setCustom(host, cmp.Or(code, short))
	}
	return d.keepCode(code, short)
}

// setAlias takes the alias from the column key or alias, and stops a row in which the two differ.
// short is the code in the short URL of the row.
func (d *draft) setAlias(short string) {
	s, c := &d.codes, d.c
	d.link.Alias = cmp.Or(s.key, s.alias)
	if c.exact && s.key != "" {
		d.link.Alias = unmangled(s.key, short)
	}

	if s.key != "" && s.alias != "" && s.alias != s.key {
		d.stop(c.column(fieldAlias), riskCode)
	}
}

// dropCode records that the link gets a new key, although it had a short code.
func (d *draft) dropCode(old string) {
	// A column called address may have a street instead.
	isCode := old != "" && !strings.Contains(old, " ")
	if isCode && d.link.Alias == "" {
		d.m.lostCodes = true
	}
}

// keepCode makes the short code of the row the alias, or else the code in its short URL.
func (d *draft) keepCode(code, short string) error {
	c := d.c
	if d.link.Alias != "" && code != "" && code != d.link.Alias {
		d.stop(c.column(fieldCode), riskCode)
	}

	d.link.Alias = cmp.Or(d.link.Alias, code, short)
	if d.link.Alias == "" {
		return d.noteMissingCode()
	}

	wasChanged := short != "" && short != d.link.Alias && !strings.HasSuffix(short, "/"+d.link.Alias)
	switch host, _ := d.codes.split(d.codes.short); {
	case !wasChanged:
	case !c.export && d.m.DomainAt == nil && !isSharedHost(host): // with DomainAt, checkPlaces refuses the row
		d.stop(c.column(fieldShort), riskCode)
	default:
		name := c.label(c.column(fieldShort))
		d.addNote(fmt.Sprintf("%q has another short code than the link gets", clip(name)),
			mapAdvice(name, fieldCustom).when("to keep both"))
	}
	return nil
}

// isSharedHost reports whether a host belongs to a product, so that kgs cannot take its short URLs over.
func isSharedHost(host string) bool {
	return host != "" && slices.ContainsFunc(products, func(p *product) bool { return p.host == host })
}

// noteMissingCode handles a row without a short code to keep. In the file of a product, that is
// an error.
func (d *draft) noteMissingCode() error {
	switch {
	case d.m.Restore:
		return ErrNoKey
	case d.c.product != generic:
		return errNoCode
	case d.codes.placeholder != "":
		d.addNote(fmt.Sprintf("the link gets a new key, because %q counts as an empty cell", clip(d.codes.placeholder)))
	case d.m.sawCodes:
		d.addNote("the link gets a new key, because the row has no short code")
	default:
		d.m.noteMessage(noteNoCodes)
		d.m.lostCodes = true
	}
	return nil
}

// isRoot reports whether a row is about the address of a domain without any path. host is that
// of an earlier row.
func (s *codes) isRoot(code, short, host string) bool {
	return code == rootCode ||
		code == "" && len(s.custom) == 0 && (short == rootCode || s.short == host && strings.Contains(host, ".") || short == "" && (s.short != "" || s.code != ""))
}

// setDomain takes the domain of a row from its own cell, or else from the host of its short
// URL. An empty cell is the default domain.
func (d *draft) setDomain(host string) {
	s, c := &d.codes, d.c
	if len(s.custom) > 0 {
		custom, _ := s.split(s.custom[0])
		host = cmp.Or(custom, host)
	}

	d.m.firstHost = cmp.Or(d.m.firstHost, host)
	if !d.m.keepsDomains(c) {
		if host != "" && s.prefixOf(s.short).isDoubtful {
			host = ""
		}
		if host != "" && host != d.m.firstHost && !c.exact {
			d.m.noteMessage(noteOneDomain)
		}
		s.host = cmp.Or(s.domain, host)
		return
	}

	if c.exact && c.has(fieldDomain) || c.export || !d.m.KeepDomains {
		host = ""
	}

	at := c.column(fieldDomain)
	hasColumn := at >= 0 && strings.HasSuffix("."+c.normalLabel(at), "."+fieldDomain) // most rows lack a "custom domain"
	if hasColumn && !strings.HasPrefix(c.cell(d.cells, fieldDomain), "{") {
		host = ""
	}
	d.link.Domain = cmp.Or(s.domain, host)
}

// setCustom gives each short URL of a row a link. The arguments are the host and the code of the short URL that the
// product generated.
func (d *draft) setCustom(host, own string) error {
	s := &d.codes
	if len(s.custom) > maxCodes {
		return errManyCodes
	}

	var all []place
	add := func(host, alias string) {
		p := place{d.link.Domain, alias}
		if host != "" && d.m.KeepDomains {
			p.domain = host
		}
		if alias != "" && !slices.Contains(all, p) {
			all = append(all, p)
		}
		if alias != "" && host != "" && plainHost().MatchString(host) {
			d.dropHost(host)
		}
	}

	add("", d.link.Alias)
	for _, short := range s.custom {
		add(s.split(short))
	}

	if len(all) > 0 && own != "" && host != "" && host == d.c.product.host {
		d.addNote(fmt.Sprintf("only the custom short code is kept: the generated one belongs to %s", host))
	} else {
		add(host, own)
	}

	switch {
	case len(all) == 0:
		return errNoCode
	case len(all) > 1 && d.link.MaxVisits > 0:
		return advise(errors.New("the row has several short codes, whose links could not share its visit limit: keep one"),
			ignoreAdvice(d.c.label(d.c.column(fieldCustom))))
	case len(all) > 1:
		d.addNote("each of several short codes gets a link of its own")
	}

	d.link.Domain = all[0].domain
	d.link.Alias = all[0].alias
	s.further = all[1:]
	return nil
}

// isOwnCode reports whether a value repeats a short URL or a short code that the row has in a
// known column.
func (d *draft) isOwnCode(value string) bool {
	s := &d.codes
	host, code := s.split(value)
	ownHost, short := s.split(s.short)
	if code == "" || host != "" && host != cmp.Or(ownHost, s.domain, host) {
		return false
	}
	return code == d.link.Alias ||
		code == short ||
		code == s.code ||
		slices.ContainsFunc(s.further, func(p place) bool {
			return p.alias == code
		})
}

// split returns the host and the short code of a short URL. The URL may lack its scheme or its host:
//   - "a.example/faq" has the host "a.example" and the code "faq".
//   - A text without a slash, such as "faq" or "v1.2", is a code. But if it equals the row's domain, it is a host.
//   - "team/faq" is split into the host "team" and the code "faq", although the whole text may be the code. The caller
//     decides that later, from the other rows; see the type prefix.
func (s *codes) split(short string) (host, code string) {
	_, rest, hasScheme := strings.Cut(short, "://")
	if !hasScheme {
		rest = short
	}
	host, path, hasPath := strings.Cut(rest, "/")
	if !hasPath && !hasScheme && !strings.EqualFold(rest, s.domain) {
		host, path = "", rest
	}
	return host, unescaped(strings.Trim(path, "/"))
}
