package schema

import (
	"cmp"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Wherever commands, results, rows and reads name a link by its "key", they mean the link's ID. In the
// default domain, the ID is just the key. In other domains, it is "~domain/key". The tilde sorts after all
// characters of keys, so the links of each domain form one contiguous range of the table links.

const (
	// DomainIDPrefix starts the IDs of links outside the default domain.
	DomainIDPrefix = "~"
	// DomainRowPrefix starts the IDs of marker rows in the table links. A marker says that a key has or had a link in
	// some domain other than the default domain. For example, creating the link "~example.com/jobs" also writes the
	// marker "~~jobs". So one lookup tells whether any of these domains has used the key "jobs". A marker is encoded
	// like a deleted link, and sorts after all links.
	DomainRowPrefix = "~~"
)

// DefaultDomain names the default domain where "" means no condition: in filters and tokens.
const DefaultDomain = "default"

// LinkID returns the ID of the link with this key in a domain. The default domain is "" or
// DefaultDomain.
func LinkID(domain, key string) string {
	if domain == "" || domain == DefaultDomain {
		return key
	}
	return DomainIDPrefix + domain + "/" + key
}

// SplitID returns the domain and the key of a link. The default domain is "".
func SplitID(id string) (domain, key string) {
	if rest, ok := strings.CutPrefix(id, DomainIDPrefix); ok {
		if domain, key, ok = strings.Cut(rest, "/"); ok {
			return domain, key
		}
	}
	return "", id
}

// InDomain reports whether a link belongs to a domain. All links belong to "".
func InDomain(id, domain string) bool { return domain == "" || domain == DomainOf(id) }

// LinkName returns an ID as people write it: "key" or "domain/key".
func LinkName(id string) string {
	if domain, _ := SplitID(id); domain != "" {
		return id[len(DomainIDPrefix):]
	}
	return id
}

// DomainOf returns the domain of a link. The default domain is DefaultDomain.
func DomainOf(id string) string {
	domain, _ := SplitID(id)
	return cmp.Or(domain, DefaultDomain)
}

// MaxDomainName is the maximum length of a domain's name in bytes, as in the DNS.
const MaxDomainName = 253

// MaxKeyspaceName is the maximum length of a key space's name in bytes.
const MaxKeyspaceName = 64

const maxDomainURL = 2048 // bytes

// IsDomainName reports whether a name has the stored form. Front ends convert other spellings,
// because that depends on the Unicode version of the build.
func IsDomainName(name string) bool {
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' ||
			strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return len(name) <= MaxDomainName
}

// IsValidDomain reports whether a row of domains is within the limits.
func IsValidDomain(row *pb.Domain) bool {
	longest := max(len(row.RootUrl), len(row.UnknownKeyUrl), len(row.UnknownPathUrl), len(row.ExpiredUrl), len(row.PausedUrl))
	return IsDomainName(row.Name) && longest <= maxDomainURL && len(row.Keyspace) <= MaxKeyspaceName
}
