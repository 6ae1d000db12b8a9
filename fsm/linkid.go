package fsm

import "github.com/kgs-cluster/kgs/fsm/internal/schema"

// Wherever commands, results, rows and reads name a link by its "key", they mean its ID. In the default domain
// the two are the same. In other domains the ID is "~domain/key".

// DefaultDomain names the default domain where "" means no condition: in filters and tokens.
const DefaultDomain = schema.DefaultDomain

// LinkID returns the ID of the link with this key in a domain. The default domain is "" or DefaultDomain.
func LinkID(domain, key string) string { return schema.LinkID(domain, key) }

// SplitID returns the domain and the key of a link. The default domain is "".
func SplitID(id string) (domain, key string) { return schema.SplitID(id) }

// InDomain reports whether a link belongs to a domain. All links belong to "".
func InDomain(id, domain string) bool { return schema.InDomain(id, domain) }

// LinkName returns an ID as people write it: "key" or "domain/key".
func LinkName(id string) string { return schema.LinkName(id) }

// IsDomainName reports whether a name has the stored form. Front ends convert other spellings, because that
// depends on the Unicode version of the build.
func IsDomainName(name string) bool { return schema.IsDomainName(name) }
