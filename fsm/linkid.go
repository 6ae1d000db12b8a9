package fsm

import "strings"

// Wherever commands, results, rows and reads name a link by its "key", they mean its ID. In the default domain
// the two are the same. In other domains the ID is "~domain/key". The tilde sorts after all characters of keys,
// so the links of each domain are one range of the table links.

const (
	domainMark = "~"
	// boundMark starts rows of links that only record that a key has or had a link in another domain than the
	// default one. They are tombstones, and follow all links.
	boundMark = "~~"
)

// DefaultDomain names the default domain where "" means no condition: in filters and tokens.
const DefaultDomain = "default"

// LinkID returns the ID of the link with this key in a domain. The default domain is "" or DefaultDomain.
func LinkID(domain, key string) string {
	if domain == "" || domain == DefaultDomain {
		return key
	}
	return domainMark + domain + "/" + key
}

// SplitID returns the domain and the key of a link. The default domain is "".
func SplitID(id string) (domain, key string) {
	if rest, ok := strings.CutPrefix(id, domainMark); ok {
		if domain, key, ok = strings.Cut(rest, "/"); ok {
			return domain, key
		}
	}
	return "", id
}

// InDomain reports whether a link belongs to a domain. All links belong to "".
func InDomain(id, domain string) bool { return domain == "" || domain == domainOf(id) }

// LinkName returns an ID as people write it: "key" or "domain/key".
func LinkName(id string) string {
	if domain, _ := SplitID(id); domain != "" {
		return id[len(domainMark):]
	}
	return id
}

func domainOf(id string) string {
	if domain, _ := SplitID(id); domain != "" {
		return domain
	}
	return DefaultDomain
}

// idRange returns the half-open range of the IDs in a domain, or of all IDs for "".
func idRange(domain string) (from, to string) {
	switch domain {
	case "":
		return "", boundMark
	case DefaultDomain:
		return "", domainMark
	}
	return LinkID(domain, ""), LinkID(domain, "\xff")
}
