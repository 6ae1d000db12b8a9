package linkfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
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
	*(*time.Time)(t), err = limitTimeOf(cellOf(data))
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
var rulesStart = regexp.MustCompile(`(?s)^\[?\s*\{`)

var errCountries = errors.New(`want a JSON object like {"DE":"https://example.com/"}`)

// setTarget reads a cell with redirect rules, or with the target for some devices or countries.
// Any table can have a column called rules, ios or geo, so a cell that is something else is
// left to judge.
func (d *draft) setTarget(at int, field, cell string) (err error) {
	var rules []client.Rule
	switch {
	case isUnset(cell):
	case field == fieldRules && rulesStart.MatchString(cell):
		d.link.Rules, err = rulesOf(cell)
	case field == fieldCountry && rulesStart.MatchString(cell):
		rules, err = countryRules(cell)
	case field != fieldRules && field != fieldCountry && hasURL([]byte(cell)):
		rules = []client.Rule{{URL: cell, Device: strings.TrimSuffix(field, "_url")}}
	default:
		d.foreign = append(d.foreign, at)
	}

	if rules != nil {
		if d.targets == nil {
			d.targets = map[string][]client.Rule{}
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

	for country, raw := range parts([]byte(cell)) {
		target := cellOf(raw)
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

// addTargets adds the rules for devices and countries. The first rule that matches wins, so the
// specific ones come first.
func (d *draft) addTargets() {
	if d.targets == nil {
		return
	}
	for _, field := range []string{fieldIOS, fieldAndroid, fieldMobile, fieldDesktop, fieldCountry} {
		d.link.Rules = append(slices.Clip(d.link.Rules), d.targets[field]...)
	}
}
