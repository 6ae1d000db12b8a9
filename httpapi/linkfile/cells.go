package linkfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

const (
	blanks = " \t\r\n"
	spaces = rowfile.Spaces
)

var (
	errTime    = errors.New("want a time like 2027-01-31T12:00:00Z or 2027-01-31")
	errNotPast = errors.New("want a time in the past")
	errCount   = errors.New("want a number like 1000")
	errStatus  = errors.New("want 301, 302, 307 or 308")
)

var redirectStatus = lazy.Regexp(`^30[1-8]$`)

// statusOf reads the status of a redirect.
func statusOf(cell string) (int, error) {
	switch strings.ToLower(cell) {
	case "permanent":
		return http.StatusMovedPermanently, nil
	case "temporary", "direct":
		return http.StatusFound, nil
	}
	status, err := countOf(cell)
	if err != nil && !isBlank(cell) {
		return 0, errStatus
	}
	return status, nil
}

// doubled matches a URL that was pasted after the start of another one, as in https://http://.
var doubled = lazy.Regexp(`(?i)^(https?:/*)+https?(:/|//)`)

var errJoined = errors.New("a second file begins within the URL: add a line break between the joined files")

// checkTarget refuses a URL with a wrong host or a byte-order mark. One with two schemes has the host http or https.
func checkTarget(target string) error {
	if strings.Contains(strings.Trim(target, spaces), textfile.ByteOrderMark) {
		return errJoined
	}

	const http = "http"
	_, rest, _ := strings.Cut(target, "://")
	if len(rest) > len(http) && strings.EqualFold(rest[:len(http)], http) && doubled().MatchString(target) {
		return errors.New("the URL begins with http:// or https:// twice")
	}
	return checkHost(target)
}

// checkHost refuses a URL whose host has punctuation from the sentence around it, as in
// https://example.com). The cluster would accept it, but no such host exists.
func checkHost(target string) error {
	if !isWebURL(target) {
		return nil
	}

	_, host, _ := strings.Cut(target, "://")
	host, _, _ = strings.Cut(host, "/")
	host, _, _ = strings.Cut(host, "?")
	host, _, _ = strings.Cut(host, "#")

	at := strings.IndexFunc(host, isStrayInHost)
	if at < 0 || strings.Contains(host, "@") { // the cluster says that it accepts no password
		return nil
	}
	stray, _ := utf8.DecodeRuneInString(host[at:])
	return fmt.Errorf("the host has the character %q, so the link would lead nowhere: remove it from the URL", stray)
}

func isStrayInHost(c rune) bool {
	if c > ';' && c < utf8.RuneSelf || c == '.' || c == '-' {
		return false
	}
	return strings.ContainsRune("()'!*,;…）！，；", c) || unicode.In(c, unicode.Pi, unicode.Pf)
}

// timeLayouts are the formats that people type, besides those of the API. None is ambiguous: among dates in digits,
// only those with dots may begin with the day. For the others, see timeIn. A time without a zone is in UTC.
var timeLayouts = []string{
	"2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04",
	"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05Z07", "2006-01-02 15:04:05 Z0700", "2006-01-02 15:04:05 UTC",
}

func init() {
	for _, day := range []string{"2006-1-2", "2006/1/2", "2006.1.2", "2006. 1. 2.", "2.1.2006", "2. 1. 2006", "2 Jan 2006", "Jan 2, 2006", "2 January 2006", "January 2, 2006"} {
		timeLayouts = append(timeLayouts, day+" 15:04:05", day+" 15:04", day)
	}
	timeLayouts = append(timeLayouts, "2006-1-2 3:04:05PM", "2006-1-2 3:04PM")
}

func timeOf(cell string) (time.Time, error) {
	if at, err := timetext.ParseTime(cell); err == nil {
		return at, nil
	}

	whole := strings.TrimSuffix(cell, ".0")
	if n, err := strconv.ParseInt(whole, 10, 64); err == nil { // Unix time, in seconds or milliseconds
		switch len(whole) {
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
	return time.Time{}, errTime
}

// limitTimeOf is timeOf for a cell that may say that there is no such time.
func limitTimeOf(cell string) (time.Time, error) {
	if isUnset(cell) {
		return time.Time{}, nil
	}
	return timeOf(cell)
}

// number matches a whole number. It may have thousands separators, or one or two zeros as
// decimals. It does not match 1.000, which can mean 1 or 1,000.
var number = lazy.Regexp(`^(\d+|\d{1,3}(?:[, '’\x{a0}\x{202f}]\d{3})+)(?:[.,]0{1,2})?$`)

var noDigit = lazy.Regexp(`\D`)

// exponent matches scientific notation. countOf accepts it only if it shows all digits: a
// spreadsheet also shows 100,400 as 1.00E+05.
var exponent = lazy.Regexp(`^(\d)[.,](\d+)[eE]\+?0*(\d+)$`)

func countOf(cell string) (int, error) {
	if n, err := strconv.Atoi(cell); err == nil {
		return n, nil
	}

	var sums struct{ Total *int } // Shlink's visitsSummary
	if strings.HasPrefix(cell, "{") && json.Unmarshal([]byte(cell), &sums) == nil && sums.Total != nil {
		return *sums.Total, nil
	}

	if parts := number().FindStringSubmatch(cell); parts != nil {
		cell = noDigit().ReplaceAllString(parts[1], "")
	} else if parts := exponent().FindStringSubmatch(cell); parts != nil {
		if tens, _ := strconv.Atoi(parts[3]); tens == len(parts[2]) {
			cell = parts[1] + parts[2]
		}
	}

	n, err := strconv.Atoi(cell)
	if err != nil {
		return 0, errCount
	}
	return n, nil
}

// What spreadsheets show for true and false in their languages.
const (
	trueWords  = "wahr vrai verdadero verdadeiro vero waar prawda sant sand sann tosi pravda igaz doğru истина істина adevărat"
	falseWords = "falsch faux falso onwaar fałsz falskt falsk usann epätosi nepravda hamis yanlış yanliş ложь хибність fals"
)

// The words for yes and no.
var (
	truthWords = wordSet("true false " + trueWords + " " + falseWords)
	yesWords   = wordSet("yes y on ja oui sí si sim tak да 是 ✓ ✔ ✔️ ✅ ☑ " + trueWords)
	noWords    = wordSet("no n off nein aus non não nee nie нет 否 ❌ " + falseWords)
)

func flagOf(cell string) (bool, error) {
	cell = strings.ToLower(cell)
	if yesWords[cell] || noWords[cell] {
		return yesWords[cell], nil
	}
	return strconv.ParseBool(cell)
}

func isFlag(cell string) bool {
	_, err := flagOf(cell)
	return err == nil
}

func wordSet(list string) map[string]bool {
	set := map[string]bool{}
	for _, word := range strings.Fields(list) {
		set[word] = true
	}
	return set
}

var (
	blankWords = wordSet(`- – — n/a null nil nan undefined \n [] {}`)
	unsetWords = wordSet("-1 none never unlimited infinite infinity ∞ default all any * public everyone anyone global worldwide nie keine")
	liveWords  = wordSet("active activated enabled live published public online ok 200 approved valid working running posted sent launched aktiv actif activo ativo attivo")
	zero       = lazy.Regexp(`^0+([.,]0+)?$`)
	// noTime matches how MySQL, Go, Unix and people say that there is no time.
	noTime = lazy.Regexp(`^(0000-00-00|0001-01-01|1970-01-01[T ]00:00:00|(?i:no (expiry|expiration|end date|limit)|never expires)$)`)
)

// isBlank reports whether a cell is empty, or stands for an empty one.
func isBlank(cell string) bool {
	return cell == "" || len(cell) < 10 && blankWords[strings.ToLower(cell)]
}

func isZero(cell string) bool { return strings.HasPrefix(cell, "0") && zero().MatchString(cell) }

// isUnset reports whether a cell says that a feature is off, or that there is no limit.
func isUnset(cell string) bool {
	if strings.HasPrefix(cell, "20") { // saves time for most dates
		return false
	}

	set, err := flagOf(cell)
	return err == nil && !set ||
		isBlank(cell) ||
		isZero(cell) ||
		unsetWords[strings.ToLower(cell)] ||
		noTime().MatchString(cell)
}

// isLive reports whether a cell says that a link works.
func isLive(cell string) bool {
	set, _ := flagOf(cell)
	return set || liveWords[strings.ToLower(cell)]
}

// tagSeparator separates the tags in a cell of an export.
const tagSeparator = ";"

// splitTags splits a cell at the separators, unless it contains a JSON list.
func splitTags(cell, separators string) []string {
	if tags, ok := jsonTags(cell); ok {
		return tags
	}
	var tags []string
	for tag := range strings.FieldsFuncSeq(cell, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		tag = strings.Trim(tag, spaces)
		if tag != "" {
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

// JoinTags returns a cell from which an import reads the same tags, whatever characters they
// contain.
func JoinTags(tags []string) string {
	cell := strings.Join(tags, tagSeparator)
	if slices.Equal(splitTags(cell, tagSeparator), tags) {
		return cell
	}
	return strings.TrimSuffix(string(jsonLine(tags)), "\n")
}
