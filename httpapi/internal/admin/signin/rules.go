package signin

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
)

// grant is a role, possibly within one domain of links.
type grant struct {
	role   pb.Role
	domain string // "": all
}

// exceeds reports whether g has a higher role than other, or the same role without its limit.
func (g grant) exceeds(other grant) bool {
	if g.role != other.role {
		return g.role.Includes(other.role)
	}
	return g.domain == "" && other.domain != ""
}

// rule gives a grant to the members of a group, the addresses of a domain, or one address.
type rule struct {
	kind, name string
	grant
}

// hostName is ASCII, so that no look-alike matches.
var hostName = regexp.MustCompile(`^[a-zA-Z0-9_-]+(\.[a-zA-Z0-9_-]+)*$`)

// parseRule parses KIND:NAME=ROLE[@DOMAIN].
func parseRule(text string) (r rule, err error) {
	kind, rest, _ := strings.Cut(text, ":")
	at := strings.LastIndex(rest, "=") // the name of a group may have one too
	if at < 0 || !slices.Contains([]string{"group", "domain", "email"}, kind) {
		return r, errors.New("want group:NAME=ROLE, domain:NAME=ROLE or email:ADDRESS=ROLE")
	}

	r.kind, r.name = kind, strings.TrimSpace(rest[:at])
	role, domain, limited := strings.Cut(strings.TrimSpace(rest[at+1:]), "@")
	r.role, err = access.ParseRole(role)
	r.domain = strings.ToLower(domain)
	switch {
	case err != nil || r.role == pb.Role_MONITOR: // a monitor cannot use the web UI
		return r, errors.New("want the role read, keys, write, editor or admin")
	case limited && !hostName.MatchString(domain):
		return r, errors.New("want a domain of kgs in ASCII after the @, or default")
	case limited && r.role == pb.Role_ADMIN:
		return r, errors.New("an admin cannot be limited to a domain: use the role editor")
	case kind == "group" && r.name == "":
		return r, errors.New("want the name of a group")
	case kind == "domain" && !hostName.MatchString(r.name):
		return r, errors.New("want a domain in ASCII, such as example.org; each subdomain needs its own rule")
	case kind == "email" && cleanEmail(r.name) == "":
		return r, errors.New("want an e-mail address in ASCII")
	case kind != "group":
		r.name = strings.ToLower(r.name)
	}

	return r, nil
}

func (r rule) matches(p person) bool {
	switch r.kind {
	case "group":
		return slices.Contains(p.groups, r.name)
	case "domain":
		return p.domain == r.name
	}
	return p.email == r.name
}

// grantOf returns the highest grant among the rules that match, and the first among equal ones.
// Its role is pb.Role_NO_ROLE if none matches.
func grantOf(rules []rule, p person) (best grant) {
	for _, r := range rules {
		if r.matches(p) && r.exceeds(best) {
			best = r.grant
		}
	}
	return best
}

// groupsCanRaise reports whether the rule for some group exceeds a grant.
func groupsCanRaise(rules []rule, g grant) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.kind == "group" && r.exceeds(g) })
}
