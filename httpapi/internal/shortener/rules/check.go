package rules

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/language"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

var devices = []string{"android", "ios", "mobile", "windows", "macos", "linux", "chromeos", "desktop"}

// Normalize checks the conditions of a rule, and changes them to their usual spelling.
func Normalize(r *pb.Rule) (err error) {
	if NeedsOf([]*pb.Rule{r}) == (Needs{}) {
		return problem.Invalidf("want at least one condition: a device, language, country, query parameter or date")
	}

	r.Device = strings.ToLower(r.Device)
	if r.Device != "" && !slices.Contains(devices, r.Device) {
		return problem.Invalidf("device %.40q: want one of %s", r.Device, strings.Join(devices, ", ")).About("device")
	}

	for i := range r.Languages {
		if r.Languages[i], err = languageTag(r.Languages[i]); err != nil {
			return err
		}
	}

	for i := range r.Countries {
		if r.Countries[i], err = countryCode(r.Countries[i]); err != nil {
			return err
		}
	}

	for _, parameter := range r.Query {
		name, _, _ := strings.Cut(parameter, "=")
		if name == "" || strings.ContainsAny(name, "?&") || strings.ContainsFunc(parameter, unicode.IsControl) {
			return problem.Invalidf("query parameter %.80q: want name or name=value, without control characters, and without ? and & in the name", parameter).About("query")
		}
	}

	if r.Before != 0 && r.Before <= r.From {
		return problem.Invalidf("it would never apply: its end must be later than its start").About("before")
	}
	return nil
}

func countryCode(text string) (string, error) {
	region, err := language.ParseRegion(text)
	region = region.Canonicalize() // UK becomes GB
	if err != nil || len(text) != 2 || !region.IsCountry() {
		return "", problem.Invalidf("country %.40q: want a two-letter code such as DE or US", text).About("countries")
	}
	return region.String(), nil
}
