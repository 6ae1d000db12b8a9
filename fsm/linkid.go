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

// idRange is a half-open range of IDs.
type idRange struct{ from, to string }

// idRanges returns the IDs of a domain in order, or those of all links for "".
func idRanges(domain string) []idRange {
	beyond := idRange{"\x7f", "\xff"} // the HTTP API refuses such aliases, but the machine accepts them
	switch domain {
	case "":
		return []idRange{{"", boundMark}, beyond}
	case DefaultDomain:
		return []idRange{{"", domainMark}, beyond}
	}
	return []idRange{{LinkID(domain, ""), LinkID(domain, "\xff")}}
}
