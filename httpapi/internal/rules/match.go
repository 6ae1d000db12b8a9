// Package rules checks the conditions of redirect rules, and finds the rule for a request.
package rules

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/mileusna/useragent"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// maxHeader is how many bytes of User-Agent and Accept-Language are parsed.
const maxHeader = 512

// Needs says what rules depend on.
type Needs struct{ Device, Language, Query, Country, Time bool }

// NeedsOf returns what any of the rules depends on.
func NeedsOf(rules []*pb.Rule) (n Needs) {
	for _, r := range rules {
		n.Device = n.Device || r.Device != ""
		n.Language = n.Language || len(r.Languages) > 0
		n.Query = n.Query || len(r.Query) > 0
		n.Country = n.Country || len(r.Countries) > 0
		n.Time = n.Time || r.From != 0 || r.Before != 0
	}
	return n
}

// Vary returns the value of the Vary header, or "".
func (n Needs) Vary() string {
	switch {
	case n.Device && n.Language:
		return "User-Agent, Accept-Language"
	case n.Device:
		return "User-Agent"
	case n.Language:
		return "Accept-Language"
	}
	return ""
}

// First returns the first rule whose conditions the request meets at a time in Unix milliseconds, or nil. It calls
// country only if a rule depends on it.
func First(rules []*pb.Rule, r *http.Request, now int64, country func(*http.Request) string) *pb.Rule {
	v, needs := visitor{now: now}, NeedsOf(rules)
	if needs.Device {
		v.device = systems[useragent.Parse(beginning(r.UserAgent())).OS]
	}
	if needs.Language {
		v.language = firstChoice(beginning(strings.Join(r.Header["Accept-Language"], ",")))
	}
	if needs.Query {
		v.query = r.URL.Query()
	}
	if needs.Country {
		v.country = country(r)
	}
	if i := slices.IndexFunc(rules, v.meets); i >= 0 {
		return rules[i]
	}
	return nil
}

func beginning(header string) string { return header[:min(len(header), maxHeader)] }

type device struct{ system, class string }

var systems = map[string]device{
	useragent.Android: {"android", "mobile"}, useragent.IOS: {"ios", "mobile"},
	useragent.Windows: {"windows", "desktop"}, useragent.MacOS: {"macos", "desktop"},
	useragent.Linux: {"linux", "desktop"}, useragent.ChromeOS: {"chromeos", "desktop"},
}

type visitor struct {
	device
	language, country string
	query             url.Values
	now               int64
}

func (v *visitor) meets(r *pb.Rule) bool {
	return (r.Device == "" || r.Device == v.system || r.Device == v.class) &&
		(len(r.Languages) == 0 || slices.ContainsFunc(r.Languages, v.prefers)) &&
		(len(r.Countries) == 0 || slices.Contains(r.Countries, v.country)) &&
		v.now >= r.From && (r.Before == 0 || v.now < r.Before) &&
		!slices.ContainsFunc(r.Query, v.lacks)
}

// prefers reports whether the visitor's language is tag or a variant of it: "de" includes "de-AT".
func (v *visitor) prefers(tag string) bool {
	n := len(tag)
	return (len(v.language) == n || len(v.language) > n && v.language[n] == '-') && strings.EqualFold(v.language[:n], tag)
}

func (v *visitor) lacks(parameter string) bool {
	name, value, exact := strings.Cut(parameter, "=")
	return !v.query.Has(name) || exact && !slices.Contains(v.query[name], value)
}

// firstChoice returns the first language with the highest weight in an Accept-Language header. The others do not
// count, because many browsers add English to every list.
func firstChoice(header string) (language string) {
	best := 0.0
	for item := range strings.SplitSeq(header, ",") {
		tag, parameter, weighted := strings.Cut(item, ";")
		weight := 1.0
		if weighted {
			_, number, _ := strings.Cut(parameter, "=")
			weight, _ = strconv.ParseFloat(strings.TrimSpace(number), 64) // 0 if invalid
		}
		if tag = strings.TrimSpace(tag); weight > best && weight <= 1 && tag != "" && tag != "*" {
			language, best = tag, weight
		}
	}
	return strings.ReplaceAll(language, "_", "-")
}
