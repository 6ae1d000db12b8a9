package signin

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
)

// claims are what a provider says about a person.
type claims map[string]any

// person is who has signed in.
type person struct {
	// owner owns the person's links. It never derives from what people can choose, such as
	// their name.
	owner  string
	name   string // for display only
	email  string // verified, in lower case; "" if there is none
	domain string // of email
	groups []string
}

const (
	maxName = 64 // characters
	google  = "https://accounts.google.com"
)

// personOf reads verified claims.
func (c Config) personOf(said claims) person {
	p := person{groups: namesIn(said.find(c.GroupsClaim))}
	if verified := said["email_verified"]; verified == true ||
		verified == "true" ||
		verified == nil && c.TrustEmail ||
		c.AlwaysTrustEmail {
		p.email = cleanEmail(said.text("email"))
	}

	// Anybody can create a private Google account for an address, and keep it after losing the
	// address.
	if c.Issuer != google || said.text("hd") != "" {
		_, p.domain, _ = strings.Cut(p.email, "@")
	}

	p.owner = p.email
	if p.owner == "" || access.CheckOwner("email", p.owner) != nil {
		sum := sha256.Sum256([]byte(c.Issuer + "\x00" + said.text("sub")))
		p.owner = "person-" + hex.EncodeToString(sum[:10])
	}

	p.name = cmp.Or(cleanName(said.text("name")), cleanName(said.text("preferred_username")), p.owner)
	return p
}

func (c claims) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// find returns the claim with a name, or else the one at a path such as realm_access.roles.
func (c claims) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	outer, rest, _ := strings.Cut(name, ".")
	if inner, ok := c[outer].(map[string]any); ok {
		return claims(inner).find(rest)
	}
	return nil
}

// withholds reports whether the provider says that it has left out a claim (OpenID Connect
// Core, 5.6.2). Entra ID does that with more than 200 groups.
func (c claims) withholds(name string) bool {
	return c.find("_claim_names."+name) != nil ||
		name == "groups" && (c["hasgroups"] == true || c["hasgroups"] == "true")
}

// complete adds the claims that c lacks. An address keeps the email_verified of its own source.
func (c claims) complete(more claims) {
	if c["email"] == nil {
		c["email"], c["email_verified"] = more["email"], more["email_verified"]
	} else if c.text("email") != more.text("email") {
		delete(more, "email_verified")
	}
	for name, value := range more {
		if c[name] == nil {
			c[name] = value
		}
	}
}

// namesIn returns the groups in a claim: one name or number, a list of them, or the keys of an
// object.
func namesIn(claim any) (names []string) {
	switch claim := claim.(type) {
	case string:
		return []string{claim}
	case float64:
		return []string{strconv.FormatFloat(claim, 'f', -1, 64)}
	case map[string]any:
		return slices.Collect(maps.Keys(claim))
	case []any:
		for _, item := range claim {
			if _, isObject := item.(map[string]any); !isObject { // its keys name no groups
				names = append(names, namesIn(item)...)
			}
		}
	}
	return names
}

// cleanEmail returns an address in lower case, or "" unless it is plain ASCII with one @. Other
// letters can look like ASCII, or become ASCII in lower case.
func cleanEmail(address string) string {
	local, domain, _ := strings.Cut(address, "@")
	if local == "" || !hostName.MatchString(domain) || strings.ContainsFunc(local, func(r rune) bool {
		return r <= ' ' || r > '~'
	}) {
		return ""
	}
	return strings.ToLower(address)
}

// cleanName shortens a name, and removes what could disturb a terminal or a log.
func cleanName(name string) string {
	runes := slices.DeleteFunc([]rune(name), func(r rune) bool {
		return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
	})
	return strings.TrimSpace(string(runes[:min(len(runes), maxName)]))
}
