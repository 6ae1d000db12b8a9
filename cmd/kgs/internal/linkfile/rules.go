package linkfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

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

func rulesOf(cell string) (rules []client.Rule, err error) {
	decoder := json.NewDecoder(strings.NewReader(cell))
	decoder.DisallowUnknownFields() // a rule without one of its conditions would apply too often
	if err = decoder.Decode(&rules); err == nil && decoder.More() {
		err = errors.New("there is more text after it")
	}
	if err != nil {
		return nil, fmt.Errorf(`rules: want a JSON list like [{"device":"ios","url":"https://example.com/"}]: %w`, err)
	}
	return rules, nil
}

var hashStart = regexp.MustCompile(`^\$(2[aby]|argon2\w+)\$`)

// setPassword reads a column that has the password, its hash (Kutt's table), or only whether there is one (Kutt's API).
// It reports whether the link has a password.
func setPassword(link *client.NewLink, cell string) bool {
	trimmed := strings.Trim(cell, spaces)
	if set, err := flagOf(trimmed); err == nil {
		return set
	}
	if hashStart.MatchString(trimmed) {
		link.PasswordHash = trimmed
	} else {
		link.Password = cell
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
