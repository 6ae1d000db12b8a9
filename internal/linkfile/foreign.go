package linkfile

import (
	"encoding/json"
	"regexp"
	"slices"
)

// Any table can have a column called rules, domain or password_hash. The name alone does not say that it means
// the same as in kgs.

// commonFields may occur twice in a table that is not an export of kgs.
var commonFields = []string{"rules", fieldDomain, "password_hash"}

// rulesStart also matches malformed rules, which must be refused instead of ignored.
var rulesStart = regexp.MustCompile(`(?is)^\[?\s*\{.*\burl\b`)

// isForeign reports whether a cell has nothing to do with its field.
func isForeign(field, cell string) bool {
	return field == "rules" && !rulesStart.MatchString(cell) || field == "password_hash" && !hashStart.MatchString(cell)
}

// dropForeign clears the cells that mean something else than in kgs, and returns the names of their columns.
func (c *columns) dropForeign(cells []string) (names []string) {
	for i, field := range c.fields[:len(cells)] {
		if field != "rules" && field != "password_hash" && field != "password" {
			continue
		}
		cell := c.tidy(field, cells[i])
		foreign := isForeign(field, cell)
		switch {
		case field == "password":
			foreign = c.isOpen(cells)
		case field == "rules" && c.product != nil && !foreign: // an edited export of kgs can look like another product's
			_, err := rulesOf(cell)
			foreign = err != nil
		}
		if !foreign {
			continue
		}
		if cells[i] = ""; isSet(cell) && cell != "[]" {
			names = append(names, c.names[i])
		}
	}
	return names
}

// isOpen reports whether a row says that its link has no password. Exports of kgs do not count, because people add
// passwords to them.
func (c *columns) isOpen(cells []string) bool {
	return c.has(fieldLocked) && !c.has("password_hash") && !isSet(c.cell(cells, fieldLocked))
}

// isSet reports whether a cell is neither empty nor a word for no.
func isSet(cell string) bool {
	set, err := flagOf(cell)
	return cell != "" && (set || err != nil)
}

// isOwnMember reports whether a member of an object is one of importedLink, with the same meaning.
func isOwnMember(members map[string]json.RawMessage, name string) bool {
	switch name {
	case "rules", "password_hash":
		return !isForeign(name, cellOf(members[name]))
	case "password", "has_password":
		return isSet(cellOf(members[name]))
	case "domain", "version", "total_visits":
		return isExported(members["alias"])
	}
	return slices.Contains(ownMembers, name)
}

// isExported reports whether an object's alias is a boolean, as in an export of kgs. Other files have a string.
func isExported(alias json.RawMessage) bool {
	return string(alias) == "true" || string(alias) == "false"
}
