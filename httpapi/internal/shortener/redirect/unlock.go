package redirect

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/password"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// The password form posts to a separate route, which always redirects with 303, so the browser continues with a GET.
// Posting to the short link itself could leak the password. Suppose that the link's owner removes the password while a
// visitor has the form open. The link might then answer the POST with 307 or 308, and the browser would send the same
// POST, with the typed password, to the link's target.

const maxUnlockBody = 4 << 10 // bytes

var errPasswordRequired = problem.PasswordRequired.Errorf("open it in a browser, or POST the form field password to /{key}/unlock")

// Unlock is POST /{key}/unlock: the password form, and the button of a link with limited visits.
func (h *Handler) Unlock(ctx context.Context, c echo.Context) error {
	key, r := request.PathParam(c, "key"), c.Request()
	if !paths.IsKey(key) {
		return problem.LinkNotFound.Errorf("%.80q", key)
	}

	form, err := readUnlockForm(c)
	if err != nil {
		return err
	}

	id, link, err := h.lookUp(ctx, c, key, false)
	if err != nil {
		return err
	}
	if link.PasswordHash == "" && link.MaxVisits == 0 {
		return BackToLink(ctx, c)
	}

	referrer := siteOf(form.Get("referrer"))
	if link, err = h.visitUnlocked(ctx, r, id, link, form.Get("password")); err != nil {
		return withPasswordForm(err, r, "unlock", referrer)
	}

	visit := r.Clone(ctx)
	visit.Header.Set("Referer", referrer)
	h.Visits.Count(id, visit.Header, h.Site.Country(visit), h.node.Now())
	return seeOther(c, weburl.Location(passQuery(r, link, h.destination(r, link))))
}

// visitUnlocked verifies the password, if the link has one. Only then does the log count the visit, if visits
// are limited.
func (h *Handler) visitUnlocked(ctx context.Context, r *http.Request, id string, link *pb.Link, text string) (*pb.Link, error) {
	if err := h.checkPassword(ctx, r, link, text); err != nil || link.MaxVisits == 0 {
		return link, err
	}

	outcome := h.node.VisitLink(ctx, id, link.PasswordHash)
	if outcome.Err == nil && outcome.Link.PasswordHash != link.PasswordHash { // it has just been changed
		return nil, errWrongPassword
	}
	return outcome.Link, outcome.Err
}

func (h *Handler) checkPassword(ctx context.Context, r *http.Request, link *pb.Link, text string) error {
	switch {
	case link.PasswordHash == "":
		return nil
	case text == "":
		return errPasswordRequired
	}

	// A visit that timed out might be used up, so the wait for the hash must leave time for it.
	return request.Queue(ctx, r, func(ctx context.Context) error {
		return h.verifyPassword(ctx, r, link.PasswordHash, text)
	})
}

func readUnlockForm(c echo.Context) (url.Values, error) {
	if request.MediaType(c.Request().Header) != request.FormType {
		return nil, problem.UnsupportedMediaType.Errorf("want %s with the field password", request.FormType)
	}

	began := time.Now()
	body, err := request.BoundedBody(c, maxUnlockBody)
	if err != nil {
		return nil, err
	}

	data, err := io.ReadAll(body)
	if err != nil {
		return nil, request.BodyError(err)
	}

	request.BodyRead(c, began)
	form, err := url.ParseQuery(string(data))
	if err != nil { // it would quote a part of the password
		return nil, problem.Invalidf("the form is not valid: percent-encode the password")
	}
	return form, nil
}

// BackToLink is GET /{key}/unlock. People copy this address from their browser after a wrong
// password.
func BackToLink(_ context.Context, c echo.Context) error {
	key := request.PathParam(c, "key")
	if !paths.IsKey(key) {
		return request.NotFound(c)
	}
	return seeOther(c, relativeURL(c.Request(), "../"+key))
}

func seeOther(c echo.Context, to string) error {
	header := c.Response().Header()
	header["Location"], header["Cache-Control"] = []string{to}, respond.NoStore
	return c.NoContent(http.StatusSeeOther)
}

// relativeURL returns a relative URL that leads to the given path in place of the request's last path segment. The URL
// keeps the request's query.
//
// The result may need to start with "../". Suppose that the browser requested "/abc/).", and paths.WithoutSlash
// shortened r.URL.Path to "/abc". The browser resolves a relative URL against its original URL, so it would replace
// ")." instead of "abc". relativeURL therefore adds one "../" for each segment that was cut off.
func relativeURL(r *http.Request, path string) string {
	sent, _, _ := strings.Cut(r.RequestURI, "?")
	last := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
	segments := strings.Split(sent, "/")
	for up := range segments {
		if segment, _ := url.PathUnescape(segments[len(segments)-1-up]); strings.HasPrefix(segment, last) {
			path = strings.Repeat("../", up) + path
			break
		}
	}

	if r.URL.RawQuery != "" {
		return weburl.WithQuery(path, r.URL.RawQuery)
	}
	return path
}

// siteOf returns the scheme and host of a referrer, or "".
func siteOf(referrer string) string {
	if u, err := url.Parse(referrer); err == nil && u.Host != "" && len(u.Scheme)+len(u.Host) <= 300 {
		return u.Scheme + "://" + u.Host + "/"
	}
	return ""
}

// passwordForm is the page that asks for a password. It contains nothing about the link.
type passwordForm struct {
	Action   string
	Referrer string // the site that the visitor came from, for the statistics
	Problem  string
}

// formTexts are the problems after which a visitor can try again.
var formTexts = map[*problem.Kind]string{
	problem.PasswordRequired: "",
	problem.WrongPassword:    "Wrong password. Upper and lower case matter.",
	problem.TooManyRequests:  "Too many wrong passwords. Try again in a minute.",
	problem.Busy:             "The server is busy. Try again in a moment.",
}

// formPolicy has no form-action, because browsers apply that to the redirects after a form as well.
var formPolicy = []string{strings.Replace(pagePolicy[0], " form-action 'none';", "", 1)}

// askPassword returns the problem for a request that does not unlock the link.
func askPassword(r *http.Request, id string) error {
	_, key := fsm.SplitID(id)
	return withPasswordForm(errPasswordRequired, r, key+"/unlock", siteOf(r.Referer()))
}

// withPasswordForm makes browsers get the form instead of the page for err, if another attempt
// can help.
func withPasswordForm(err error, r *http.Request, action, referrer string) error {
	text, ok := formTexts[problem.From(err).Kind]
	if !ok {
		return err
	}
	return formError{err, passwordForm{Action: relativeURL(r, action), Referrer: referrer, Problem: text}}
}

// formError is an error that browsers see as a form.
type formError struct {
	error
	form passwordForm
}

func (e formError) Unwrap() error { return e.error }

// guesses holds this node's rate limits for wrong link passwords. Each link has one budget for all its visitors
// (ofLink), and one budget for each IP address (ofAddress). An address's budget is much smaller than the link's, so
// that one address cannot lock other visitors out. The budgets identify a link by its password hash, so a new password
// starts with full budgets.
type guesses struct{ ofAddress, ofLink *limits.Rate }

func newGuesses() guesses {
	return guesses{
		ofAddress: limits.NewRate(1.0/60, 10*time.Minute), // 10, then one a minute
		ofLink:    limits.NewRate(0.5, 200*time.Second),   // 100, then 30 a minute
	}
}

var errWrongPassword = problem.WrongPassword.Errorf("upper and lower case matter")

// verifyPassword returns nil if text is the password with this hash. While a budget is used up,
// it refuses the right password too; otherwise guessing could go on.
func (h *Handler) verifyPassword(ctx context.Context, r *http.Request, hash, text string) error {
	client := limits.ClientAt(h.Site.ClientAddress(r))
	visitor, link := limits.Client{Token: hash, Address: client.Address}, limits.Client{Token: hash}
	refusal := h.limitGuesses(visitor, link)
	if refusal != nil {
		return refusal
	}

	err := h.Hashing.Run(ctx, client, func() {
		// The guesses that were ahead in the queue may have used up the budget.
		refusal = h.limitGuesses(visitor, link)
		if refusal == nil && !password.Matches(hash, text) {
			h.guesses.ofAddress.Charge(visitor, time.Now())
			h.guesses.ofLink.Charge(link, time.Now())
			refusal = errWrongPassword
		}
	})
	return cmp.Or(err, refusal)
}

func (h *Handler) limitGuesses(visitor, link limits.Client) error {
	ok, wait := h.guesses.ofAddress.Peek(visitor, time.Now())
	if ok {
		ok, wait = h.guesses.ofLink.Peek(link, time.Now())
	}
	if ok {
		return nil
	}
	h.Metrics.LimitedGuesses.Inc()
	return problem.RateLimited(wait, "too many wrong passwords for this link; try again in %d s", wait)
}
