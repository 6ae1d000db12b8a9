package linkjson

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/password"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Limits of a link's fields.
const (
	MaxTitle = 512 // characters
	MaxTags  = 16
	MaxTag   = 64 // characters
)

func checkAlias(alias string) error {
	if paths.IsReserved(alias) {
		return problem.InvalidAlias.Errorf("%q is reserved", alias)
	}
	if !paths.IsKey(alias) {
		return problem.InvalidAlias.Errorf("want 1 to %d characters of A-Z a-z 0-9 _ -, and dots between them", paths.MaxKey)
	}
	return nil
}

func checkRedirect(status int) error {
	switch status {
	case 301, 302, 307, 308:
		return nil
	}
	return problem.Field("redirect").Value("%d", status).Invalidf("want 301, 302, 307 or 308")
}

func checkTitle(title string) error {
	if utf8.RuneCountInString(title) > MaxTitle {
		return problem.Field("title").Invalidf("at most %d characters", MaxTitle)
	}
	if strings.ContainsFunc(title, unicode.IsControl) {
		return problem.Field("title").Invalidf("no control characters")
	}
	return nil
}

const maxPassword = 128 // characters

// Unhashed stands for the hash in a decoded request until the caller replaces it. So no command
// ever contains a password.
const Unhashed = "?"

// checkPassword checks the password or its hash. Its errors quote neither.
func (f *Fields) checkPassword() error {
	text, hash := strictjson.Value(f.password), strictjson.Value(f.hash)
	switch {
	case f.password != nil && f.hash != nil:
		return problem.Invalidf("give either password or password_hash, not both")
	case hash != "" && !password.IsHash(hash):
		return problem.Field("password_hash").Invalidf("want %s", password.Formats)
	case utf8.RuneCountInString(text) > maxPassword:
		return problem.Field("password").Invalidf("at most %d characters", maxPassword)
	case strings.ContainsFunc(text, unicode.IsControl):
		return problem.Field("password").Invalidf("no control characters")
	case strictjson.Value(f.FindIfExists) && (text != "" || hash != ""):
		return problem.Invalidf("find_if_exists cannot be combined with a password: use an Idempotency-Key to create the link only once")
	case text != "":
		f.hash = new(Unhashed)
	case f.password != nil:
		f.hash = new("")
	}

	return nil
}

const maxVisits = 1_000_000_000

// CheckLimits parses the limits. The state machine checks whether they are in the future, so
// that a replay gets the original response.
func (f *Fields) CheckLimits() (err error) {
	if f.ExpiresAt != nil && f.TTL != nil {
		return problem.Invalidf("give either expires_at or ttl, not both")
	}
	if f.Expires, err = strictjson.ParseTime("expires_at", f.ExpiresAt); err != nil {
		return err
	}
	if f.Starts, err = strictjson.ParseTime("not_before", f.notBefore); err != nil {
		return err
	}

	if ttl, err := strictjson.ParseTTL(f.TTL); err != nil {
		return err
	} else if ttl > 0 {
		f.Lifetime = new(ttl.Milliseconds())
	}

	f.Visits, err = CheckMaxVisits("max_visits", f.MaxVisits)
	return err
}

// CheckMaxVisits checks a number of visits; nil if absent.
func CheckMaxVisits(name string, n *int) (*uint64, error) {
	if n == nil {
		return nil, nil
	}
	if *n < 0 || *n > maxVisits {
		return nil, problem.Field(name).Invalidf("want 1 to %d, or 0 for no limit", maxVisits)
	}
	return new(uint64(*n)), nil
}
