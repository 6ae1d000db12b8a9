package linkfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/jsonscan"
	"github.com/kgs-cluster/kgs/internal/lazy"
)

// RulesCell returns redirect rules as a cell of JSON. It escapes semicolons, after which a
// spreadsheet could find a formula.
func RulesCell(rules []client.Rule) string {
	if len(rules) == 0 {
		return ""
	}
	return strings.ReplaceAll(strings.TrimSpace(string(jsonLine(rules))), ";", `\u003b`)
}

// importedRule is a rule whose times can have the same forms as those of a link.
type importedRule struct {
	client.Rule
	From   jsonTime `json:"from"`
	Before jsonTime `json:"before"`
}

// jsonTime accepts the same forms as the cell of a table.
type jsonTime time.Time

func (t *jsonTime) UnmarshalJSON(data []byte) (err error) {
	*(*time.Time)(t), err = limitTimeOf(jsonscan.Text(data))
	return err
}

func rulesOf(cell string) (rules []client.Rule, err error) {
	var list []importedRule
	decoder := json.NewDecoder(strings.NewReader(cell))
	decoder.DisallowUnknownFields() // a rule without one of its conditions would apply too often
	err = decoder.Decode(&list)
	if err == nil && decoder.More() {
		err = errors.New("there is more text after it")
	}
	if err != nil {
		return nil, fmt.Errorf(`want a JSON list like [{"device":"ios","url":"https://example.com/"}]: %w`, err)
	}

	for _, r := range list {
		r.Rule.From, r.Rule.Before = time.Time(r.From), time.Time(r.Before)
		rules = append(rules, r.Rule)
	}
	return rules, nil
}

// rulesStart also matches malformed rules, which must be refused.
var rulesStart = lazy.Regexp(`(?s)^\[?\s*\{`)

var errCountries = errors.New(`want a JSON object like {"DE":"https://example.com/"}`)

// setTarget parses a cell of a column such as "rules", "ios" or "geo". Such a cell normally holds the link's redirect
// rules, or its target URL for some devices or countries. But an unrelated column may have the same name. So if the
// cell holds something else, setTarget records the cell as not imported, and draft.judge later decides whether it is
// safe to ignore.
func (d *draft) setTarget(at int, field, cell string) (err error) {
	var rules []client.Rule
	switch {
	case isUnset(cell):
	case field == fieldRules && rulesStart().MatchString(cell):
		d.link.Rules, err = rulesOf(cell)
	case field == fieldCountry && rulesStart().MatchString(cell):
		rules, err = countryRules(cell)
	case field != fieldRules && field != fieldCountry && hasURL([]byte(cell)):
		rules = []client.Rule{{URL: d.withoutHostPadding(cell), Device: strings.TrimSuffix(field, "_url")}}
		err = checkHost(rules[0].URL)
	default:
		d.foreign = append(d.foreign, at)
	}

	if rules != nil {
		if d.targets == nil {
			d.targets = targets{}
		}
		d.targets[field] = rules
	}
	return err
}

// countryRules returns one rule for each URL in an object that has countries as members.
func countryRules(cell string) (rules []client.Rule, err error) {
	if cell[0] != '{' || len(cell) > MaxLine || !json.Valid([]byte(cell)) {
		return nil, errCountries
	}

	for country, raw := range jsonscan.Parts([]byte(cell)) {
		target := jsonscan.Text(raw)
		at := slices.IndexFunc(rules, func(r client.Rule) bool { return r.URL == target })
		switch {
		case target == "":
		case len(country) != len("DE") || raw[0] != '"' || !hasURL([]byte(target)):
			return nil, errCountries
		case at >= 0:
			rules[at].Countries = append(rules[at].Countries, country)
		default:
			rules = append(rules, client.Rule{URL: target, Countries: []string{country}})
		}
	}

	return rules, nil
}

// targetFields are the columns that each stand for the rules of one kind. The first rule that
// matches wins, so the specific ones come first.
var targetFields = []string{fieldIOS, fieldAndroid, fieldMobile, fieldDesktop, fieldCountry}

// ruleFields are all columns with rules.
var ruleFields = append([]string{fieldRules}, targetFields...)

// targets has the rules in some of the targetFields. An entry without rules is an empty cell.
type targets map[string][]client.Rule

// toldTargets returns an entry for each of the targetFields that the row has a column for, or nil
// if the row tells all rules.
func (d *draft) toldTargets() targets {
	if d.tells(fieldRules, fieldRules) {
		return nil
	}

	told := targets{}
	for _, field := range targetFields {
		if d.hasColumn(field) {
			told[field] = d.targets[field]
		}
	}
	return told
}

// RulesOver returns the rules that a link has after the row has overwritten its current ones. With
// Options.Restore, a column such as android_url changes only its own rule.
func (r Row) RulesOver(current []client.Rule) []client.Rule {
	if r.targets == nil {
		return r.Link.Rules
	}
	return r.targets.over(current)
}

func (t targets) over(rules []client.Rule) []client.Rule {
	for _, field := range targetFields {
		if wanted, isTold := t[field]; isTold {
			rules = replaceRules(rules, field, wanted)
		}
	}
	return rules
}

// replaceRules returns a copy of rules in which the wanted ones take the places of those of a field.
func replaceRules(rules []client.Rule, field string, wanted []client.Rule) (result []client.Rule) {
	for _, rule := range rules {
		if fieldOfRule(rule) != field {
			result = append(result, rule)
		} else if len(wanted) > 0 {
			result = append(result, wanted[0])
			wanted = wanted[1:]
		}
	}
	return slices.Insert(result, placeFor(field, result), wanted...)
}

// placeFor returns the index for a new rule of a field: after the rules that it could hide, and
// otherwise in the order of targetFields.
func placeFor(field string, rules []client.Rule) int {
	later := targetFields[slices.Index(targetFields, field)+1:]

	// After a rule for all phones, one for iOS or Android would never apply.
	at := slices.IndexFunc(rules, func(r client.Rule) bool { return fieldOfRule(r) == fieldMobile })
	if at < 0 || !slices.Contains(later, fieldMobile) {
		at = len(rules)
	}

	for at > 0 && slices.Contains(later, fieldOfRule(rules[at-1])) {
		at--
	}
	return at
}

// fieldOfRule returns the name of a column for a rule that asks only for a device or only for
// countries, and otherwise "".
func fieldOfRule(r client.Rule) string {
	switch {
	case len(r.Languages) > 0, len(r.Query) > 0, !r.From.IsZero(), !r.Before.IsZero():
		return ""
	case r.Device == "":
		return fieldCountry
	case len(r.Countries) == 0:
		return strings.ToLower(r.Device) + "_url"
	}
	return ""
}
