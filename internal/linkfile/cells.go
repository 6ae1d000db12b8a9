package linkfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	blanks = " \t\r\n"
	// spaces are trimmed from cells. Some are invisible: they come from web pages and word processors.
	spaces = blanks + "\u00a0\u200b\u200c\u200d\u2060\u202f\ufeff"
)

var (
	errNoURL    = errors.New("the row has no URL")
	errNoCode   = errors.New("the row has no short code to keep")
	errDisabled = errors.New("the link was disabled in the other service")
	errLocked   = errors.New("the link has a password that is not in the file; add it as password")
)

var redirectStatus = regexp.MustCompile(`^30[1-8]$`)

// link converts the cells of a row to a link. The row may end before the last column.
func (c *columns) link(cells []string, keep keeping) (link client.NewLink, err error) {
	var custom, code, short string
	var visits int
	var locked bool
	var badVisits error // only reported if the link has a visit limit
	link.ForwardQuery = c.product != nil && c.product.forwards
	for i, cell := range cells {
		if !utf8.ValidString(cell) {
			return link, errNotUTF8
		}
		field := c.fields[i]
		if field == "" {
			continue
		}
		if cell = c.tidy(field, cell); cell == "" {
			continue
		}
		if field == fieldCode && c.ruleCode && redirectStatus.MatchString(cell) {
			field = "redirect"
		}
		switch field {
		case fieldDomain:
		case fieldKey, "alias":
			if _, err := flagOf(cell); err != nil || field == fieldKey || c.product != nil || !c.has(fieldShort) {
				link.Alias = cell
			} // otherwise the key column of a kgs export was removed, and alias only says whether the key was one
		case fieldCode:
			code = strings.Trim(cell, "/")
		case fieldShort:
			short = codeOf(cell)
		case fieldCustom:
			if urls := splitTags(cell, ","); len(urls) > 0 {
				custom = codeOf(urls[0])
			}
		case fieldVisits:
			visits, badVisits = countOf(cell)
			if badVisits != nil {
				badVisits = fmt.Errorf("visits %q: want a number like 1000", cell)
			}
		case fieldLocked:
			set, err := flagOf(cell)
			locked = locked || set || err != nil
		case "password":
			locked = c.setPassword(&link, cells[i]) || locked
		case fieldDisabled:
			if set, err := flagOf(cell); err != nil || set {
				return link, errDisabled
			}
		case "tags":
			link.Tags = c.tags(cell)
		default:
			if err = setField(&link, field, cell); err != nil {
				return link, err
			}
		}
	}
	if link.URL == "" {
		return link, errNoURL
	}
	if !c.exact {
		if err = checkScheme(link.URL); err != nil {
			return link, err
		}
	}
	if c.exact && link.Alias != "" {
		link.Alias = unmangled(link.Alias, short)
	}
	if code != "" {
		code = unmangled(code, short)
	}
	link.Domain = c.domain(cells, keep)
	if keep.codes && link.Alias == "" {
		if link.Alias = cmp.Or(custom, code, short); link.Alias == "" && c.product != nil {
			return link, errNoCode
		}
	}
	if link.MaxVisits > 0 && badVisits != nil {
		return link, badVisits
	}
	return link, cmp.Or(checkLocked(link, locked), checkVisits(link, visits))
}

// tidy trims a cell. It also undoes Inert, or turns NULL into an empty cell, depending on who wrote the file.
func (c *columns) tidy(field, cell string) string {
	switch {
	case !c.exact:
		cell = strings.Trim(cell, spaces)
	case field != "title":
		cell = strings.Trim(cell, blanks)
	}
	inert := !c.typed && (c.product == nil || c.product.name == "dub")
	if (cell == "NULL" || cell == `\N`) && !(inert && (c.exact || field == "title" || field == "tags")) { // written by a database
		return ""
	}
	if inert && field == "url" {
		return fromInertURL(cell)
	}
	if inert && (c.exact || c.product == nil && c.has(fieldShort)) { // an export of kgs, perhaps without its keys
		if strings.Contains(cell, ";'") {
			cell = inertAfterSemicolon.ReplaceAllString(cell, ";$1")
		}
		if field == fieldKey {
			return strings.TrimPrefix(cell, "'")
		}
	}
	if inert {
		return FromInert(cell)
	}
	return cell
}

// checkVisits refuses a link that has reached its visit limit, because an import would reactivate it.
func checkVisits(link client.NewLink, visits int) error {
	if link.MaxVisits > 0 && visits >= link.MaxVisits {
		return fmt.Errorf("the link is used up: it had %d of %d visits", visits, link.MaxVisits)
	}
	return nil
}

// doubled matches a URL that was pasted after the start of another one, as in https://http://.
var doubled = regexp.MustCompile(`(?i)^(https?:/*)+https?(:/|//)`)

// checkScheme refuses a URL with two schemes: its host would be http or https.
func checkScheme(target string) error {
	const http = "http"
	_, rest, _ := strings.Cut(target, "://")
	if len(rest) > len(http) && strings.EqualFold(rest[:len(http)], http) && doubled.MatchString(target) {
		return errors.New("the URL begins with http:// or https:// twice")
	}
	return nil
}

// codeOf returns the short code of a short URL, which may lack its scheme or host.
func codeOf(short string) string {
	_, rest, found := strings.Cut(short, "://")
	if !found {
		rest = short
	}
	_, path, hasPath := strings.Cut(rest, "/")
	if !hasPath && !found && !strings.Contains(rest, ".") {
		path = rest
	}
	path = strings.Trim(path, "/")
	if code, err := url.PathUnescape(path); err == nil {
		return code
	}
	return path
}

func setField(link *client.NewLink, field, cell string) (err error) {
	switch field {
	case "url":
		link.URL = cell
	case "title":
		link.Title = cell
	case "rules":
		link.Rules, err = rulesOf(cell)
	case "password_hash":
		link.PasswordHash = cell
	case "redirect":
		if link.Redirect, err = countOf(cell); err != nil {
			return fmt.Errorf("redirect %q: want 301, 302, 307 or 308", cell)
		}
	case "expires_at":
		link.ExpiresAt, err = timeOf(cell)
	case "not_before":
		link.NotBefore, err = timeOf(cell)
	case "forward_query":
		if link.ForwardQuery, err = flagOf(cell); err != nil {
			return fmt.Errorf("forward_query %q: want true or false", cell)
		}
	case "max_visits":
		if link.MaxVisits, err = countOf(cell); err != nil {
			return fmt.Errorf("max_visits %q: want a number like 1000", cell)
		}
	}
	return err
}

// timeLayouts are the accepted time formats. None of them is ambiguous: among dates in digits, only those
// with dots may begin with the day. A time without a zone is in UTC.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04",
	"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05Z07",
}

func init() {
	for _, day := range []string{"2006-1-2", "2006/1/2", "2006.1.2", "2006. 1. 2.", "2.1.2006", "2. 1. 2006", "2 Jan 2006", "Jan 2, 2006"} {
		timeLayouts = append(timeLayouts, day+" 15:04:05", day+" 15:04", day)
	}
}

func timeOf(cell string) (time.Time, error) {
	if strings.HasPrefix(cell, "0000-00-00") { // MySQL's way to say that there is no time
		return time.Time{}, nil
	}
	if n, err := strconv.ParseInt(cell, 10, 64); err == nil { // Unix time, in seconds or milliseconds
		switch len(cell) {
		case 10:
			return time.Unix(n, 0).UTC(), nil
		case 13:
			return time.UnixMilli(n).UTC(), nil
		}
	}
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, cell); err == nil {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q: want a time like 2027-01-31T12:00:00Z or 2027-01-31", cell)
}

// number matches a whole number. It may have thousands separators, or one or two zeros as decimals. It does
// not match 1.000, which can mean 1 or 1,000.
var number = regexp.MustCompile(`^(\d+|\d{1,3}(?:[, '’\x{a0}\x{202f}]\d{3})+)(?:[.,]0{1,2})?$`)

var noDigit = regexp.MustCompile(`\D`)

// exponent matches scientific notation. countOf accepts it only if it shows all digits: a spreadsheet also
// shows 100,400 as 1.00E+05.
var exponent = regexp.MustCompile(`^(\d)[.,](\d+)[eE]\+?0*(\d+)$`)

func countOf(cell string) (int, error) {
	var sums struct{ Total *int } // Shlink's visitsSummary
	if strings.HasPrefix(cell, "{") && json.Unmarshal([]byte(cell), &sums) == nil && sums.Total != nil {
		return *sums.Total, nil
	}
	if parts := number.FindStringSubmatch(cell); parts != nil {
		cell = noDigit.ReplaceAllString(parts[1], "")
	} else if parts := exponent.FindStringSubmatch(cell); parts != nil {
		if tens, _ := strconv.Atoi(parts[3]); tens == len(parts[2]) {
			cell = parts[1] + parts[2]
		}
	}
	return strconv.Atoi(cell)
}

// flags contains the words for yes and no in the languages of spreadsheets.
var flags = map[string]bool{}

func init() {
	for _, word := range strings.Fields("yes y on ja oui sí si sim tak wahr vrai verdadero verdadeiro vero waar prawda sant sand sann tosi pravda igaz doğru истина істина adevărat") {
		flags[word] = true
	}
	for _, word := range strings.Fields("no n off nein non não nee nie falsch faux falso onwaar fałsz falskt falsk usann epätosi nepravda hamis yanlış yanliş ложь хибність fals") {
		flags[word] = false
	}
}

func flagOf(cell string) (bool, error) {
	cell = strings.ToLower(cell)
	if set, known := flags[cell]; known {
		return set, nil
	}
	return strconv.ParseBool(cell)
}

// tags returns the tags in a cell. Each product has its own separators. For kgs it is the semicolon, but
// tables written by hand may use others in cells without a semicolon.
func (c *columns) tags(cell string) []string {
	switch {
	case c.product != nil:
		return splitTags(cell, c.product.separators)
	case c.exact || strings.Contains(cell, ";"):
		return splitTags(cell, TagSeparator)
	}
	return splitTags(cell, anySeparator)
}

// TagSeparator separates the tags in a cell of an export.
const TagSeparator = ";"

// splitTags splits a cell at the separators, unless it contains a JSON list.
func splitTags(cell, separators string) []string {
	if tags, ok := jsonTags(cell); ok {
		return tags
	}
	var tags []string
	for tag := range strings.FieldsFuncSeq(cell, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		if tag = strings.Trim(tag, spaces); tag != "" {
			tags = append(tags, tag)
		}
	}
	return tags
}

// jsonTags reads a JSON list of strings, or of objects with names.
func jsonTags(cell string) (tags []string, ok bool) {
	if !strings.HasPrefix(cell, "[") {
		return nil, false
	}
	if json.Unmarshal([]byte(cell), &tags) == nil {
		return tags, true
	}
	var named []struct{ Name string }
	if json.Unmarshal([]byte(cell), &named) != nil {
		return nil, false
	}
	tags = nil
	for _, tag := range named {
		tags = append(tags, tag.Name)
	}
	return tags, true
}

// JoinTags returns a cell from which an import reads the same tags, whatever characters they contain.
func JoinTags(tags []string) string {
	cell := strings.Join(tags, TagSeparator)
	if slices.Equal(splitTags(cell, TagSeparator), tags) {
		return cell
	}
	return strings.TrimSuffix(string(jsonLine(tags)), "\n")
}
