// Package rules handles redirect rules, which choose a link's target by conditions such as the visitor's
// device or country. It validates the conditions, and finds the first rule that a request meets.
package rules

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/device"
)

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

// First returns the first rule whose conditions the request meets at a time in Unix
// milliseconds, or nil. It calls country only if a rule depends on it.
func First(rules []*pb.Rule, r *http.Request, now int64, country func(*http.Request) string) *pb.Rule {
	v, needs := visitor{now: now}, NeedsOf(rules)
	if needs.Device {
		v.device = device.Of(r.UserAgent())
	}
	if needs.Language {
		v.language = firstChoice(r.Header["Accept-Language"])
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

var classes = map[device.Class]string{device.Mobile: "mobile", device.Desktop: "desktop"}

type visitor struct {
	device   device.Device
	language preference
	country  string
	query    url.Values
	now      int64
}

func (v *visitor) meets(r *pb.Rule) bool {
	return (r.Device == "" || strings.EqualFold(r.Device, v.device.System) || r.Device == classes[v.device.Class]) &&
		(len(r.Languages) == 0 || slices.ContainsFunc(r.Languages, v.language.prefers)) &&
		(len(r.Countries) == 0 || slices.Contains(r.Countries, v.country)) &&
		v.now >= r.From && (r.Before == 0 || v.now < r.Before) &&
		!slices.ContainsFunc(r.Query, v.lacks)
}

func (v *visitor) lacks(parameter string) bool {
	name, value, exact := strings.Cut(parameter, "=")
	return !v.query.Has(name) || exact && !slices.Contains(v.query[name], value)
}
