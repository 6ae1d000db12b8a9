package signin

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
)

// errStale means that an authorization code cannot be redeemed, or not with this verifier.
var errStale = errors.New("the code has expired, was used, or belongs to another sign-in")

// exchange trades an authorization code for tokens at the identity provider. Providers expect the client secret either
// in a header or in the body. exchange tries the header first and then the body, and remembers which way worked.
//
// Package oauth2 can try both ways too, but it reports only the second error. That error may say only that the first
// attempt used up the code, which hides the real cause.
func (d *discovery) exchange(ctx context.Context, code, verifier string) (*oauth2.Token, error) {
	try := func(style oauth2.AuthStyle) (*oauth2.Token, error) {
		config := *d.oauth
		config.Endpoint.AuthStyle = style
		token, err := config.Exchange(ctx, code, oauth2.VerifierOption(verifier))
		if err != nil {
			return nil, fmt.Errorf("token endpoint: %w", d.withoutSecret(err))
		}
		d.style.Store(int32(style))
		return token, nil
	}

	if known := oauth2.AuthStyle(d.style.Load()); known != oauth2.AuthStyleAutoDetect {
		return try(known)
	}

	token, first := try(oauth2.AuthStyleInHeader)
	refused, ok := errors.AsType[*codeError](first)
	if !ok {
		return token, first
	}

	token, second := try(oauth2.AuthStyleInParams)
	switch {
	case second == nil || second.Error() == first.Error():
		return token, second
	case refused.isAboutClient():
		return nil, fmt.Errorf("%w (with the secret in the header: %v)", second, first)
	}
	return nil, fmt.Errorf("%w (then, with the secret in the body: %v)", first, second)
}

// withoutSecret leaves out the body of a refusal, because providers quote the client secret there.
func (d *discovery) withoutSecret(err error) error {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return err
	}
	hide := strings.NewReplacer()
	if secret := d.oauth.ClientSecret; secret != "" {
		basic := base64.RawStdEncoding.EncodeToString([]byte(url.QueryEscape(d.oauth.ClientID) + ":" + url.QueryEscape(secret)))
		hide = strings.NewReplacer(basic, "xxxxx", url.QueryEscape(secret), "xxxxx", secret, "xxxxx")
	}
	return &codeError{refused.Response.StatusCode, hide.Replace(refused.ErrorCode), hide.Replace(refused.ErrorDescription)}
}

// codeError is a provider's refusal to redeem a code (RFC 6749, 5.2).
type codeError struct {
	status            int
	kind, description string
}

func (e *codeError) Error() string {
	if e.isAboutClient() {
		return fmt.Sprintf("%s: %.300q; check the client id and secret", e.public(), e.description)
	}
	return e.public()
}

func (e *codeError) Is(target error) bool { return target == errStale && e.kind == "invalid_grant" }

func (e *codeError) isAboutClient() bool {
	return e.kind == "invalid_client" ||
		e.kind == "unauthorized_client" ||
		e.kind == "" && e.status == http.StatusUnauthorized
}

// public returns what anybody may know. A text about the client could contain a part of its secret.
func (e *codeError) public() string {
	switch {
	case e.kind == "":
		return fmt.Sprint("status ", e.status)
	case e.description == "" || e.isAboutClient():
		return cleanName(e.kind)
	}
	return fmt.Sprintf("%s: %.300q", cleanName(e.kind), e.description)
}
