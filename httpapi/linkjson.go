package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// linkFields are the fields of a link that clients can write; nil if absent.
type linkFields struct {
	url, title                *string
	redirect                  *int
	tags                      *[]string
	forward                   *bool
	expiresAt, ttl, notBefore *string
	maxVisits                 *int
	password, hash            *string
	rawRules                  *[]json.RawMessage
	// Only for new links.
	alias, key, keyspace, receipt, domain *string
	find                                  *bool

	limits
	rules []*pb.Rule // parsed
}

// limits are the parsed limits; nil if absent.
type limits struct {
	expires, lives, starts *int64
	visits                 *uint64
}

// common returns the fields that both POST and PATCH accept.
func (f *linkFields) common() []field { return f.appendCommon(nil) }

func (f *linkFields) appendCommon(to []field) []field {
	return append(to,
		field{"url", &f.url, wantString},
		field{"title", &f.title, wantString},
		field{"redirect", &f.redirect, "301, 302, 307 or 308"},
		field{"tags", &f.tags, wantStrings},
		field{"expires_at", &f.expiresAt, wantTime},
		field{"ttl", &f.ttl, wantDuration},
		field{"not_before", &f.notBefore, wantTime},
		field{"max_visits", &f.maxVisits, "a whole number"},
		field{"rules", &f.rawRules, wantRules},
		field{"password", &f.password, wantString},
		field{"password_hash", &f.hash, wantString},
		field{"forward_query", &f.forward, wantBool})
}

func (f *linkFields) check(own ownOrigins, r *http.Request) error {
	if f.url != nil {
		if err := own.checkURL(*f.url, r); err != nil {
			return err
		}
	}
	if f.redirect != nil {
		if err := checkRedirect(*f.redirect); err != nil {
			return err
		}
	}
	if f.title != nil {
		if err := checkTitle(*f.title); err != nil {
			return err
		}
	}
	if f.tags != nil {
		tags, err := cleanTags(*f.tags)
		if err != nil {
			return err
		}
		f.tags = &tags
	}
	if err := f.checkPassword(); err != nil {
		return err
	}
	var err error
	if f.rules, err = readRules(value(f.rawRules), decodeRule, own, r); err != nil {
		return err
	}
	return f.checkLimits()
}

// checkPlace checks the alias, key or key space of a new link.
func (f *linkFields) checkPlace() error {
	if f.alias != nil && f.key != nil {
		return invalidf("give either alias or key, not both")
	}
	if f.alias != nil {
		return checkAlias(*f.alias)
	}
	if f.key != nil && !isKey(*f.key) {
		return refusef(kindNotInKeyspace, "%.80q", *f.key)
	}
	return checkKeyspace(value(f.keyspace))
}

// decodeCreate decodes and checks a new link. more are additional fields.
func (s *Server) decodeCreate(body []byte, r *http.Request, more ...field) (*pb.CreateLink, error) {
	var f linkFields
	var room [20]field
	fields := append(append(f.appendCommon(room[:0]),
		field{"alias", &f.alias, wantString},
		field{"key", &f.key, wantString},
		field{"domain", &f.domain, wantString},
		field{"keyspace", &f.keyspace, wantString},
		field{"receipt", &f.receipt, wantString},
		field{"find_if_exists", &f.find, wantBool}), more...)
	if err := decodeObject(body, nullIsAbsent, fields...); err != nil {
		return nil, err
	}
	if err := f.check(s.own, r); err != nil {
		return nil, err
	}
	return f.create()
}

// create returns the new link. Everything but alias, key and key space must have been checked.
func (f *linkFields) create() (*pb.CreateLink, error) {
	if f.url == nil {
		return nil, refusef(kindInvalidURL, "url is missing")
	}
	if err := f.checkPlace(); err != nil {
		return nil, err
	}
	if value(f.find) && f.lives != nil {
		return nil, invalidf("find_if_exists cannot be combined with ttl: use expires_at")
	}
	var receipt []byte
	if f.receipt != nil {
		if f.key == nil {
			return nil, invalidf("receipt needs the field key")
		}
		var err error
		if receipt, err = decodeReceipt(*f.receipt); err != nil {
			return nil, err
		}
	}
	return &pb.CreateLink{
		Receipt: receipt, Domain: value(f.domain),
		Alias: value(f.alias), TakenKey: value(f.key), Keyspace: value(f.keyspace),
		FindIfExists: value(f.find), Ttl: value(f.lives),
		Link: &pb.Link{
			Url: *f.url, Title: value(f.title), Tags: value(f.tags), Redirect: uint32(value(f.redirect)),
			ExpiresAt: value(f.expires), NotBefore: value(f.starts), MaxVisits: value(f.visits),
			ForwardQuery: value(f.forward), Rules: f.rules, PasswordHash: value(f.hash),
		},
	}, nil
}

const wantVersion = "the version of the link, or 0 if it has none"

// decodeUpdate decodes and checks changes to a link.
func (s *Server) decodeUpdate(body []byte, r *http.Request) (*pb.UpdateLink, error) {
	var f linkFields
	var version *uint64
	if err := decodeObject(body, nullIsWrong, append(f.common(), field{"if_version", &version, wantVersion})...); err != nil {
		return nil, err
	}
	if err := f.check(s.own, r); err != nil {
		return nil, err
	}
	update := f.update()
	if update == nil {
		return nil, invalidf("nothing to change: give at least one of url, title, tags, redirect, expires_at, ttl, not_before, max_visits, forward_query, rules and password")
	}
	update.IfVersion = version
	return update, nil
}

// update returns the checked changes, or nil if there are none.
func (f *linkFields) update() *pb.UpdateLink {
	if f.url == nil && f.title == nil && f.redirect == nil && f.tags == nil && f.forward == nil && f.rawRules == nil && f.hash == nil && f.limits == (limits{}) {
		return nil
	}
	update := &pb.UpdateLink{Url: f.url, Title: f.title, SetRules: f.rawRules != nil, Rules: f.rules, PasswordHash: f.hash,
		ExpiresAt: f.expires, Ttl: f.lives, NotBefore: f.starts, MaxVisits: f.visits, ForwardQuery: f.forward}
	if f.redirect != nil {
		redirect := uint32(*f.redirect)
		update.Redirect = &redirect
	}
	if f.tags != nil {
		update.SetTags, update.Tags = true, *f.tags
	}
	return update
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// linkJSON is a link in a response. It contains nothing that depends on the time or the node, so that a
// replay returns the same response.
type linkJSON struct {
	Key       string   `json:"key"`
	Domain    string   `json:"domain,omitempty"` // "": the default domain
	ShortURL  string   `json:"short_url"`
	URL       string   `json:"url"`
	CreatedAt string   `json:"created_at"`
	Redirect  int      `json:"redirect"`
	Alias     bool     `json:"alias"`
	Title     string   `json:"title,omitempty"`
	Tags      []string `json:"tags,omitempty"`
	UpdatedAt string   `json:"updated_at,omitempty"`
	ExpiresAt string   `json:"expires_at,omitempty"`
	NotBefore string   `json:"not_before,omitempty"`
	MaxVisits uint64   `json:"max_visits,omitempty"`
	Forward   bool     `json:"forward_query,omitempty"`
	Owner     string   `json:"owner,omitempty"`
	Visits    *uint64  `json:"visits,omitempty"` // only with max_visits
	Version   uint64   `json:"version,omitempty"`

	Rules        []ruleJSON `json:"rules,omitempty"`
	HasPassword  bool       `json:"has_password,omitempty"`
	PasswordHash string     `json:"password_hash,omitempty"` // only in lists, on request

	TotalVisits *uint64 `json:"total_visits,omitempty"` // only in lists, on request
}

func (s *Server) newLinkJSON(r *http.Request, key string, link *pb.Link) linkJSON {
	j := linkJSON{
		ShortURL: s.shortURL(r, key), URL: link.GetUrl(),
		CreatedAt: timestamp(link.GetCreatedAt()),
		Redirect:  redirectStatus(link), Alias: link.GetAlias(),
		Title: link.GetTitle(), Tags: link.GetTags(), Version: link.GetVersion(),
	}
	j.Domain, j.Key = fsm.SplitID(key)
	if link.GetUpdatedAt() != 0 {
		j.UpdatedAt = timestamp(link.GetUpdatedAt())
	}
	if link.GetExpiresAt() != 0 {
		j.ExpiresAt = timestamp(link.GetExpiresAt())
	}
	if link.GetNotBefore() != 0 {
		j.NotBefore = timestamp(link.GetNotBefore())
	}
	j.Owner, j.Forward = link.GetOwner(), link.GetForwardQuery()
	j.Rules, j.HasPassword = newRulesJSON(link.GetRules()), link.GetPasswordHash() != ""
	if j.MaxVisits = link.GetMaxVisits(); j.MaxVisits != 0 {
		j.Visits = &link.Visits
	}
	return j
}

// appendLink writes newLinkJSON as one line. It has a fast path for links without optional fields, because a
// batch returns thousands.
func (s *Server) appendLink(buf *bytes.Buffer, r *http.Request, key string, link *pb.Link) error {
	short := s.shortURL(r, key)
	if !isPlain(short) || !fsm.InDomain(key, fsm.DefaultDomain) || link.GetTitle() != "" || len(link.GetTags()) > 0 || link.GetUpdatedAt() != 0 || isLimited(link) || link.GetOwner() != "" || link.GetForwardQuery() || !isPlain(link.GetUrl()) ||
		len(link.GetRules()) > 0 || link.GetPasswordHash() != "" {
		return encodeTo(buf, s.newLinkJSON(r, key, link))
	}
	dst := buf.AvailableBuffer()
	dst = append(append(dst, `{"key":"`...), key...) // consists of keyChars
	dst = append(append(dst, `","short_url":"`...), short...)
	dst = append(append(dst, `","url":"`...), link.GetUrl()...)
	dst = append(append(dst, `","created_at":"`...), timestamp(link.GetCreatedAt())...)
	dst = strconv.AppendInt(append(dst, `","redirect":`...), int64(redirectStatus(link)), 10)
	dst = strconv.AppendBool(append(dst, `,"alias":`...), link.GetAlias())
	_, err := buf.Write(append(dst, "}\n"...))
	return err
}

// isPlain reports whether text needs no escaping in JSON.
func isPlain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

func (s *Server) shortURL(r *http.Request, id string) string {
	domain, key := fsm.SplitID(id)
	if domain != "" {
		return s.domainURL(r, domain, key)
	}
	if s.baseURL != "" {
		return s.baseURL + "/" + key
	}
	scheme := "http://"
	if s.isSecure(r) {
		scheme = "https://"
	}
	return scheme + s.defaultHost(r) + "/" + key
}

func redirectStatus(link *pb.Link) int {
	if link.GetRedirect() == 0 {
		return http.StatusFound
	}
	return int(link.GetRedirect())
}
