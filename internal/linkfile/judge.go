package linkfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stop is a column whose value refuses a row.
type stop struct {
	name string
	*risk
}

// maxStops limits the columns that the reason for a row names.
const maxStops = 10

// judge looks at the values of a row that are not imported. Each is harmless, or stops the row.
func (d *draft) judge() {
	for i, cell := range d.cells {
		if d.c.fields[i] != "" && !slices.Contains(d.foreign, i) || d.c.about[i].ignored || d.c.about[i].derived {
			continue
		}
		if cell = strings.Trim(cell, spaces); cell == "" {
			continue
		}
		t := d.m.tallyOf(d.c, i)
		t.offerExample(cell)
		if d.c.product.harmless != nil && isWithin(t.Name, func(name string) bool { return slices.Contains(d.c.product.harmless, name) }) {
			continue
		}
		switch r := d.riskIn(t.Name, cell, 0); {
		case r != nil && d.saysPaused(i):
		case r != nil && r.field == fieldDisabled && d.link.Paused: // such as who has disabled the link
		case r != nil:
			d.stop(i, r)
		case d.c.fields[i] != "" && !isUnset(cell):
			d.addNote(fmt.Sprintf("the column %q is ignored, because it does not mean the same as in kgs", clip(t.Name)))
		}
	}
}

func (d *draft) stop(column int, r *risk) {
	t := d.m.tallyOf(d.c, column)
	if d.c.fields[column] == "" {
		t.Field, t.Use = "", Stops
	}
	if len(d.stops) < maxStops {
		d.stops = append(d.stops, stop{t.Name, r})
	}
}

// stopError returns the reason for the stops of a row, or nil.
func (d *draft) stopError() error {
	var reasons []string
	for _, s := range d.stops {
		field := s.field
		if field == fieldCode && d.link.Alias != "" {
			field = fieldCustom
		}
		reasons = append(reasons, fmt.Sprintf("%q may be %s: use %s or %s", clip(s.name), s.what, mapFlag(s.name, cmp.Or(field, "FIELD")), ignoreFlag(s.name)))
	}
	if reasons == nil {
		return nil
	}
	return errors.New(strings.Join(reasons, "; "))
}

var riskDeep = &risk{what: "anything, because it is nested too deep"}

// riskIn returns the risk of a value, or nil. It looks into JSON, whose members continue the name.
func (d *draft) riskIn(name, value string, depth int) (found *risk) {
	if isBlank(value) {
		return nil
	}
	if value[0] != '{' && value[0] != '[' || depth == 0 && !json.Valid([]byte(value)) {
		return d.riskOfText(name, value)
	}
	if depth == maxDepth || len(name) > maxPath {
		return riskDeep
	}
	setting := settingName(value)
	for member, raw := range parts([]byte(value)) {
		inner := name
		if value[0] == '{' {
			if member == "value" {
				member = cmp.Or(setting, member)
			}
			inner += "." + member
			d.m.markFound(inner)
		}
		if d.m.isIgnored(inner) {
			continue
		}
		if raw[0] == '"' { // a text, even if it starts like JSON
			found = cmp.Or(found, d.riskOfText(inner, strings.Trim(cellOf(raw), spaces)))
		} else {
			found = cmp.Or(found, d.riskIn(inner, cellOf(raw), depth+1))
		}
	}
	return found
}

// settingName returns the name in an object such as {"name": "expires", "value": 30}, or "".
func settingName(object string) string {
	if object[0] != '{' || !strings.Contains(object, `"value"`) {
		return ""
	}
	for member, raw := range parts([]byte(object)) {
		if raw[0] == '"' && slices.Contains([]string{"name", "key", "type", "field"}, member) {
			return cellOf(raw)
		}
	}
	return ""
}

// riskOfText judges a value by its name, or by itself if the name suggests nothing.
func (d *draft) riskOfText(name, value string) *risk {
	if isBlank(value) {
		return nil
	}
	r := d.m.riskOf(name)
	switch {
	case r == nil && d.isFutureUnix(value) && !numberWords.MatchString(wordsOf(name)):
		return riskDate
	case r == nil && d.m.KeepDomains && d.link.Domain == "" && !d.c.has(fieldDomain) && bareHost.MatchString(value) && !d.isOwnCode(value):
		return riskDomain
	case r == nil || r == everyday:
		return d.riskOfValue(value, r == nil && !d.m.sawCodes)
	case r.passes(d, value), r.field != "" && r != riskPassword && d.c.cell(d.cells, r.field) == value: // or a copy of what is imported
		return nil
	case r.field != "" && r.field != fieldCode && r != riskDomain && r != riskPassword && hasURL([]byte(value)): // such as expiredUrl
		return riskTarget
	}
	return r
}

var (
	linkStart = regexp.MustCompile(`^(www\.|[\w-]+(\.[\w-]+)*\.[a-zA-Z]{2,}/)\S+$`)
	codeText  = regexp.MustCompile(`^/?[\w.-]{1,64}/?$`)
	yearIn    = regexp.MustCompile(`^\d{1,2}[-/. ]+(?:\d{1,2}|\pL{3,9})[-/. ]+(2\d{3})\b|^\pL{3,9} \d{1,2},? (2\d{3})\b`)
	dayIn     = regexp.MustCompile(`^(\d{1,2})[-/](\d{1,2})[-/](2\d{3})\b|^(2\d{3}-\d\d-\d\d)`)
	bareHost  = regexp.MustCompile(`^([\w-]+\.)+[a-zA-Z]{2,}$`)
	// settingIn matches settings in another notation than JSON, such as a query or an object of Python or PHP.
	settingIn = regexp.MustCompile(`(?i)(\b|_)(disabled|enabled|active|expir\w*|password|max_?(clicks|visits))(=|['"] ?[:;=])`)
	// numberWords matches the names of numbers that may look like Unix times.
	numberWords = words(`\b(id|no|nr|sku|ean|gtin|isbn|crc|size|bytes)\b|hash|checksum|number|nummer|phone|\btel|whats ?app`)
	deadWords   = wordSet("disabled deactivated inactive expired paused stopped suspended blocked banned deleted removed revoked archived trash trashed unpublished draft private protected " +
		"deaktiviert inaktiv abgelaufen gesperrt pausiert gelöscht désactivé inactif expiré desactivado inactivo caducado desativado inativo expirado disattivato scaduto inactief verlopen")
)

// maxLinkWords tells a few URLs with their conditions from a sentence that mentions one.
const maxLinkWords = 3

// riskOfValue judges a value whose column has a name that suggests nothing. mayBeCodes says that the short codes
// of the file are still to be found.
func (d *draft) riskOfValue(value string, mayBeCodes bool) *risk {
	urls := strings.Count(value, "://")
	switch {
	case value == d.link.URL || d.isOwnCode(value):
		return nil
	case urls > 0 && strings.Count(value, " ") < maxLinkWords*urls, strings.Contains(value, ".") && linkStart.MatchString(value):
		return riskTarget
	case deadWords[strings.ToLower(value)]:
		return riskStatus
	case value[0] == '$' && cryptStart.MatchString(value):
		return riskPassword
	case strings.ContainsAny(value, `='"`) && settingIn.MatchString(value):
		return riskSetting
	case d.isFuture(value):
		return riskDate
	case d.m.KeepCodes && (value[0] == '/' || mayBeCodes) && codeText.MatchString(value) && !isFlag(value) && !number.MatchString(value) && !isDate(value):
		return riskCode
	}
	return nil
}

// isDate reports whether a value is a date in a form that timeOf reads. A number is none: it may be an id.
func isDate(value string) bool {
	_, ok := dateOf(value)
	return ok
}

func dateOf(value string) (time.Time, bool) {
	if len(value) > len(time.RFC3339Nano)+5 || !strings.Contains(value, "20") && !strings.Contains(value, "19") || digits.MatchString(value) || !dateStart.MatchString(value) {
		return time.Time{}, false
	}
	at, err := timeOf(value)
	return at, err == nil
}

var dateStart = regexp.MustCompile(`^(\d{1,4}[-/. ]|\pL{3} \d)`)

// isFuture reports whether a value is a date after tomorrow, and so cannot record what has happened.
func (d *draft) isFuture(value string) bool {
	if !strings.Contains(value, "2") {
		return false
	}
	if first, _ := daysOf(value); !first.IsZero() {
		return first.After(d.m.Now.Add(24 * time.Hour))
	}
	if at, ok := dateOf(value); ok {
		return at.After(d.m.Now.Add(24 * time.Hour))
	}
	year := yearIn.FindStringSubmatch(value) // such as 6/7/2031
	return year != nil && year[1]+year[2] > strconv.Itoa(d.m.Now.Year())
}

// daysOf returns the first and the last day that the start of a value can mean, or zero times. 6/7/2031 has two readings.
func daysOf(value string) (first, last time.Time) {
	day := dayIn.FindStringSubmatch(value)
	if day == nil {
		return first, last
	}
	if day[4] != "" {
		first, _ = time.Parse(time.DateOnly, day[4])
		return first, first
	}
	one, _ := time.Parse("1 2 2006", day[1]+" "+day[2]+" "+day[3])
	other, _ := time.Parse("2 1 2006", day[1]+" "+day[2]+" "+day[3])
	if first, last = cmp.Or(one, other), cmp.Or(other, one); last.Before(first) {
		return last, first
	}
	return first, last
}

// isFutureUnix reports whether a value is a Unix time in the next ten years. Most other numbers are outside that range.
func (d *draft) isFutureUnix(value string) bool {
	if len(value) != 10 && len(value) != 13 || strings.Trim(value, "0123456789") != "" {
		return false
	}
	at, err := timeOf(value)
	return err == nil && at.After(d.m.Now.Add(24*time.Hour)) && at.Before(d.m.Now.AddDate(10, 0, 0))
}

// passesState is for a name that may also be about something else, as in State: Texas. It does not pass what stands for
// off, or a number whose meaning is unknown.
func (d *draft) passesState(value string) bool {
	return isLive(value) || redirectStatus.MatchString(value) || !isFlag(value) && !digits.MatchString(value) && d.riskOfValue(value, false) == nil
}

// passesStart passes a start that lies in the past.
func (d *draft) passesStart(value string) bool {
	if at, err := timeOf(value); err == nil {
		return at.Before(d.m.Now)
	}
	if _, last := daysOf(value); !last.IsZero() {
		return last.AddDate(0, 0, 1).Before(d.m.Now)
	}
	year := yearIn.FindStringSubmatch(value)
	return isUnset(value) || year != nil && year[1]+year[2] < strconv.Itoa(d.m.Now.Year())
}

// passesCount passes a number of visits, unless the link has a limit and no other column says how much of it is used.
func (d *draft) passesCount(value string) bool {
	n, err := countOf(value)
	if err != nil {
		return !startsURL.MatchString(value)
	}
	return n <= 0 || d.link.MaxVisits == 0 || d.c.has(fieldVisits) || d.c.has(fieldTotal)
}

// passesDomain passes a domain if the links go to one domain anyway, or if another column tells that of the row.
func (d *draft) passesDomain(value string) bool {
	if !isUnset(value) && !d.m.keepsDomains(d.c) {
		d.m.note(noteOneDomain)
	}
	return isUnset(value) || !d.m.keepsDomains(d.c) || d.link.Domain != ""
}

// passesCode passes a short code that the link keeps, and any if the links get new keys anyway.
func (d *draft) passesCode(value string) bool {
	if isFlag(value) || d.isOwnCode(value) {
		return true
	}
	if !d.m.KeepCodes && d.link.Alias == "" {
		d.m.note(noteNewKeys)
		return true
	}
	return false
}

// passesRedirect passes what a link of kgs does by default.
func (d *draft) passesRedirect(value string) bool {
	status, _ := statusOf(value)
	return isUnset(value) || value == d.link.URL || status == cmp.Or(d.link.Redirect, defaultStatus)
}
