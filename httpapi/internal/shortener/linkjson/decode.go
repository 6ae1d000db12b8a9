// Package linkjson converts links between JSON and the form in the log. It checks every field
// that a client can write, so that all routes accept the same links.
package linkjson

import (
	"encoding/json"
	"net/http"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/rules"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// Fields are the fields of a link that clients can write; nil if absent. Other packages decode
// their own formats into the exported ones.
type Fields struct {
	URL, Title     *string
	Tags           *[]string
	ForwardQuery   *bool
	paused         *bool
	ExpiresAt, TTL *string
	MaxVisits      *int

	redirect       *int
	notBefore      *string
	password, hash *string
	rawRules       *[]json.RawMessage

	owner *string // only for changes

	// Only for new links.
	Alias, Domain          *string
	FindIfExists           *bool
	key, keyspace, receipt *string
	rawHistory             json.RawMessage
	history                *history

	// Set by Check.
	parsedLimits
	rules []*pb.Rule
}

// parsedLimits are the limits of a link; nil if absent, 0 for none. Times and the lifetime are
// in milliseconds.
type parsedLimits struct {
	Expires, Lifetime, Starts *int64
	Visits                    *uint64
}

// appendCommon appends the fields that both POST and PATCH accept.
func (f *Fields) appendCommon(to []strictjson.Field) []strictjson.Field {
	return append(to,
		strictjson.String("url", &f.URL),
		strictjson.String("title", &f.Title),
		strictjson.Custom("redirect", &f.redirect, "301, 302, 307 or 308"),
		strictjson.Strings("tags", &f.Tags).AtMost(MaxTags),
		strictjson.Time("expires_at", &f.ExpiresAt),
		strictjson.Duration("ttl", &f.TTL),
		strictjson.Time("not_before", &f.notBefore),
		strictjson.Number("max_visits", &f.MaxVisits),
		strictjson.Custom("rules", &f.rawRules, wantRules).AtMost(fsm.MaxRules),
		strictjson.String("password", &f.password),
		strictjson.String("password_hash", &f.hash),
		strictjson.Bool("paused", &f.paused),
		strictjson.Bool("forward_query", &f.ForwardQuery))
}

// Check checks and parses the fields that both POST and PATCH accept.
func (f *Fields) Check(own *site.Site, r *http.Request) error {
	if f.URL != nil {
		if !f.isSaved() {
			*f.URL = weburl.TrimInvisible(*f.URL)
		}
		if err := own.CheckTarget(*f.URL, r); err != nil {
			return err
		}
	}

	if f.redirect != nil {
		if err := checkRedirect(*f.redirect); err != nil {
			return err
		}
	}

	if err := checkTitle(strictjson.Value(f.Title)); err != nil {
		return err
	}

	if f.Tags != nil {
		tags, err := CleanTags(*f.Tags)
		if err != nil {
			return err
		}
		f.Tags = &tags
	}

	if err := f.checkPassword(); err != nil {
		return err
	}

	var err error
	if f.rules, err = DecodeRules(strictjson.Value(f.rawRules), decodeRule, own, r); err != nil {
		return err
	}
	return f.CheckLimits()
}

// UseAlias is the advice for a key that nobody has taken. Responses call the name of every link
// "key", so callers send a name of their own in that field.
const UseAlias = "to choose a name yourself, use alias instead of key"

// checkPlace checks the alias, key or key space of a new link.
func (f *Fields) checkPlace() error {
	if f.Alias != nil && f.key != nil {
		return problem.Invalidf("give either alias or key, not both")
	}
	if f.Alias != nil && f.keyspace != nil {
		return problem.Invalidf("give either alias or keyspace, not both: an alias comes from no key space").About("keyspace")
	}
	if f.Alias != nil {
		if err := checkAlias(*f.Alias); err != nil {
			return err
		}
	}
	if f.key != nil && !paths.IsKey(*f.key) {
		return problem.NotInKeyspace.Errorf("%.80q: %s; %s", *f.key, keys.FaultOfText(*f.key), UseAlias)
	}
	return keys.CheckSpaceName(strictjson.Value(f.keyspace))
}

// DecodeCreate decodes and checks a new link. The caller can pass additional fields to decode.
func DecodeCreate(own *site.Site, by Creator, body []byte, r *http.Request, more ...strictjson.Field) (*pb.CreateLink, error) {
	var f Fields
	var room [22]strictjson.Field
	fields := append(append(f.appendCommon(room[:0]),
		strictjson.String("alias", &f.Alias),
		strictjson.String("key", &f.key),
		strictjson.String("domain", &f.Domain).NotEmpty(),
		strictjson.String("keyspace", &f.keyspace).NotEmpty(),
		strictjson.String("receipt", &f.receipt),
		strictjson.Custom("history", &f.rawHistory, "an object"),
		strictjson.Bool("find_if_exists", &f.FindIfExists)), more...)

	err := strictjson.Decode(body, strictjson.NullIsAbsent, fields...)
	if err == nil && f.rawHistory != nil {
		f.history, err = by.decodeHistory(f.rawHistory)
	}
	if err != nil {
		return nil, err
	}

	if f.isRestored() {
		own = nil // the link may be older than the domain to which it points
	}
	if err := f.Check(own, r); err != nil {
		return nil, err
	}

	create, err := f.NewLink(by)
	if err == nil && f.history != nil {
		err = by.addHistory(create, f.history)
	}
	return create, err
}

// isRestored reports whether the link has existed before. It may then have values that kgs accepted
// at that time, and refuses for a new link.
func (f *Fields) isRestored() bool { return f.history != nil && f.history.Restore }

// isSaved reports whether the link comes from an export or a backup, so its targets come back as
// they were. A restored link without a date was written by hand.
func (f *Fields) isSaved() bool { return f.isRestored() && f.history.CreatedAt != 0 }

// NewLink returns the new link. Everything but alias, key and key space must have been checked.
func (f *Fields) NewLink(by Creator) (*pb.CreateLink, error) {
	if f.URL == nil {
		return nil, problem.InvalidURL.Errorf("url is missing")
	}
	if err := f.checkPlace(); err != nil {
		return nil, err
	}
	if err := CheckNewTargets(*f.URL, f.rules, nil); err != nil && !f.isSaved() {
		return nil, err
	}
	if err := rules.CheckLanguages(f.rules, nil); err != nil && !f.isRestored() {
		return nil, err
	}
	if strictjson.Value(f.FindIfExists) && f.Lifetime != nil {
		return nil, problem.Invalidf("find_if_exists cannot be combined with ttl: use expires_at")
	}

	var receipt []byte
	if f.receipt != nil {
		if f.key == nil {
			return nil, problem.Invalidf("receipt needs the field key")
		}
		var err error
		if receipt, err = keys.DecodeReceipt(*f.receipt); err != nil {
			return nil, err
		}
	}

	return &pb.CreateLink{
		Receipt:      receipt,
		Domain:       strictjson.Value(f.Domain),
		MaxLinks:     by.MaxLinks,
		Alias:        strictjson.Value(f.Alias),
		TakenKey:     strictjson.Value(f.key),
		Keyspace:     strictjson.Value(f.keyspace),
		FindIfExists: strictjson.Value(f.FindIfExists),
		Ttl:          strictjson.Value(f.Lifetime),
		Link: &pb.Link{
			Url:          *f.URL,
			Title:        strictjson.Value(f.Title),
			Tags:         strictjson.Value(f.Tags),
			Redirect:     uint32(strictjson.Value(f.redirect)),
			ExpiresAt:    strictjson.Value(f.Expires),
			NotBefore:    strictjson.Value(f.Starts),
			MaxVisits:    strictjson.Value(f.Visits),
			Owner:        by.Owner,
			Paused:       strictjson.Value(f.paused),
			ForwardQuery: strictjson.Value(f.ForwardQuery),
			Rules:        f.rules,
			PasswordHash: strictjson.Value(f.hash),
		},
	}, nil
}

// WantVersion describes if_version in error messages.
const WantVersion = "the version of the link, or 0 if it has none"

// Update is a request to change a link.
type Update struct {
	Changes *pb.UpdateLink
	// Restore says that the link gets values back that it has had. kgs may have accepted them at that
	// time, and refuse them as new ones.
	Restore bool
}

// DecodeUpdate decodes and checks changes to a link. extras are further fields that the body may have.
func DecodeUpdate(own *site.Site, by Creator, body []byte, r *http.Request, extras ...strictjson.Field) (*Update, error) {
	var f Fields
	var version *uint64
	var allowExpired, restore bool
	fields := append(f.appendCommon(nil),
		strictjson.String("owner", &f.owner),
		strictjson.Custom("if_version", &version, WantVersion),
		strictjson.Bool("allow_expired", &allowExpired),
		strictjson.Bool("restore", &restore))

	if err := strictjson.Decode(body, strictjson.NullIsWrong, append(fields, extras...)...); err != nil {
		return nil, err
	}
	if restore && !by.IsAdmin {
		return nil, problem.Forbidden.Errorf("restore: only an admin can restore a link").About("restore")
	}

	if restore {
		own = nil // the target may be older than the member or the domain to which it points
	}
	if err := f.Check(own, r); err != nil {
		return nil, err
	}

	update := f.Changes()
	if update == nil {
		return nil, problem.Invalidf("nothing to change: give at least one of url, title, tags, owner, redirect, expires_at, ttl, not_before, max_visits, paused, forward_query, rules and password")
	}

	update.IfVersion = version
	update.AllowExpired = allowExpired || restore // or a limit that comes back would restart its count
	return &Update{Changes: update, Restore: restore}, nil
}

// Changes returns the checked changes, or nil if there are none.
func (f *Fields) Changes() *pb.UpdateLink {
	if f.URL == nil &&
		f.Title == nil &&
		f.owner == nil &&
		f.redirect == nil &&
		f.Tags == nil &&
		f.ForwardQuery == nil &&
		f.paused == nil &&
		f.rawRules == nil &&
		f.hash == nil &&
		f.parsedLimits == (parsedLimits{}) {
		return nil
	}

	update := &pb.UpdateLink{
		Url:          f.URL,
		Title:        f.Title,
		Owner:        f.owner,
		SetRules:     f.rawRules != nil,
		Rules:        f.rules,
		PasswordHash: f.hash,
		ExpiresAt:    f.Expires,
		Ttl:          f.Lifetime,
		NotBefore:    f.Starts,
		MaxVisits:    f.Visits,
		ForwardQuery: f.ForwardQuery,
		Paused:       f.paused,
	}
	if f.redirect != nil {
		update.Redirect = new(uint32(*f.redirect))
	}
	if f.Tags != nil {
		update.SetTags, update.Tags = true, *f.Tags
	}

	return update
}
