package linkfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// RulesCell returns redirect rules as a cell of JSON. It escapes semicolons, after which a spreadsheet could find a
// formula.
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

func plainRules(list []importedRule) (rules []client.Rule) {
	for _, r := range list {
		r.Rule.From, r.Rule.Before = time.Time(r.From), time.Time(r.Before)
		rules = append(rules, r.Rule)
	}
	return rules
}

func rulesOf(cell string) (_ []client.Rule, err error) {
	var rules []importedRule
	decoder := json.NewDecoder(strings.NewReader(cell))
	decoder.DisallowUnknownFields() // a rule without one of its conditions would apply too often
	if err = decoder.Decode(&rules); err == nil && decoder.More() {
		err = errors.New("there is more text after it")
	}
	if err != nil {
		return nil, fmt.Errorf(`rules: want a JSON list like [{"device":"ios","url":"https://example.com/"}]: %w`, err)
	}
	return plainRules(rules), nil
}

var hashStart = regexp.MustCompile(`^\$(2[aby]|argon2\w+)\$`)

// setPassword reads a column that has the password, its hash (Kutt's table), or only whether there is one (Kutt's API).
// It reports whether the link has a password.
func (c *columns) setPassword(link *client.NewLink, cell string) bool {
	trimmed := strings.Trim(cell, spaces)
	if set, err := flagOf(trimmed); err == nil {
		return set
	}
	switch {
	case hashStart.MatchString(trimmed):
		link.PasswordHash = trimmed
	case c.typed:
		link.Password = cell
	default: // tables are padded, and nobody sees a space at the end of a cell
		link.Password = trimmed
	}
	return true
}

// checkLocked refuses a link that would lose its password.
func checkLocked(link client.NewLink, locked bool) error {
	if locked && link.Password == "" && link.PasswordHash == "" {
		return errLocked
	}
	return nil
}
