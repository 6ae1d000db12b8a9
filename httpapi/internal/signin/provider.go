package signin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

const (
	providerTimeout = 10 * time.Second // for all requests to the provider that one request causes
	discoveryKept   = time.Hour
	maxResponse     = 1 << 20 // bytes
)

// errStale means that a code cannot be redeemed, or not with this verifier.
var errStale = errors.New("the code has expired, was used, or belongs to another sign-in")

// provider talks to the identity provider. It first does so when somebody signs in, so a node starts without it.
type provider struct {
	Config
	wantsGroups bool
	client      *http.Client
	latest      atomic.Pointer[discovery]
}

// discovery is what the provider has said about itself.
type discovery struct {
	*oidc.Provider
	oauth *oauth2.Config
	at    time.Time
}

func newProvider(c Config, wantsGroups bool) *provider {
	client := &http.Client{Timeout: providerTimeout, Transport: guardedTransport{cmp.Or(c.Transport, http.DefaultTransport)}}
	return &provider{Config: c, wantsGroups: wantsGroups, client: client}
}

// guardedTransport keeps secrets off plain HTTP, also after a redirect, and limits the size of responses.
type guardedTransport struct{ http.RoundTripper }

func (t guardedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !isSecure(r.URL.String()) {
		return nil, errors.New("want https")
	}
	response, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}

func (p *provider) discover(ctx context.Context) (*discovery, error) {
	if d := p.latest.Load(); d != nil && time.Since(d.at) < discoveryKept {
		return d, nil
	}
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, p.client), p.Issuer)
	if err != nil {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	if address := found.Endpoint().AuthURL; !isSecure(address) { // the page goes there
		return nil, fmt.Errorf("discovery: authorization_endpoint %q: want https", address)
	}
	var offered struct {
		Scopes []string `json:"scopes_supported"`
	}
	if err := found.Claims(&offered); err != nil {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	scopes := []string{oidc.ScopeOpenID, "email", "profile"}
	if p.wantsGroups && slices.Contains(offered.Scopes, "groups") { // other providers refuse this scope
		scopes = append(scopes, "groups")
	}
	for _, scope := range p.Scopes {
		if !slices.Contains(scopes, scope) {
			scopes = append(scopes, scope)
		}
	}
	d := &discovery{Provider: found, at: time.Now(),
		oauth: &oauth2.Config{ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: found.Endpoint(), RedirectURL: p.PageURL, Scopes: scopes}}
	if p.ClientSecret == "" {
		d.oauth.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	p.latest.Store(d)
	return d, nil
}

// nonceOf derives the nonce from the verifier. So a stolen code is useless even if the provider ignores PKCE.
func nonceOf(verifier string) string {
	sum := sha256.Sum256([]byte("nonce\x00" + verifier))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// address returns where a person signs in.
func (p *provider) address(ctx context.Context, state, verifier string) (string, error) {
	d, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	return d.oauth.AuthCodeURL(state, oauth2.S256ChallengeOption(verifier), oidc.Nonce(nonceOf(verifier))), nil
}

// redeem returns the verified claims of the person who got a code.
func (p *provider) redeem(ctx context.Context, code, verifier string) (claims, error) {
	d, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	ctx = oidc.ClientContext(ctx, p.client)
	token, err := d.oauth.Exchange(ctx, code, oauth2.VerifierOption(verifier))
	if err != nil {
		return nil, p.explainExchange(err)
	}
	raw, _ := token.Extra("id_token").(string)
	id, err := d.Verifier(&oidc.Config{ClientID: p.ClientID}).Verify(ctx, raw)
	switch {
	case err != nil:
		return nil, fmt.Errorf("ID token: %w", err)
	case id.Nonce != nonceOf(verifier):
		return nil, errStale
	case id.Subject == "":
		return nil, errors.New("ID token: no subject")
	}
	var said claims
	if err := id.Claims(&said); err != nil {
		return nil, fmt.Errorf("ID token: %w", err)
	}
	if d.UserInfoEndpoint() == "" || p.suffices(said) {
		return said, nil
	}
	var more claims
	info, err := d.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil && info.Subject == id.Subject { // OpenID Connect Core, 5.3.2
		err = info.Claims(&more)
		said.complete(more)
	}
	if err != nil { // without these claims, the person might get another owner or role
		return nil, fmt.Errorf("user info: %w", err)
	}
	return said, nil
}

// suffices reports whether an ID token has all claims that matter. Some providers put them only into the user info.
func (p *provider) suffices(said claims) bool {
	return said["email"] != nil && said["email_verified"] != nil && (!p.wantsGroups || said.find(p.GroupsClaim) != nil)
}

// explainExchange leaves out the body of a refusal, because providers quote the client secret there.
func (p *provider) explainExchange(err error) error {
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return fmt.Errorf("token endpoint: %w", err)
	case refusal.ErrorCode == "invalid_grant":
		return errStale
	}
	description := refusal.ErrorDescription
	if p.ClientSecret != "" {
		description = strings.ReplaceAll(description, p.ClientSecret, "xxxxx")
	}
	return fmt.Errorf("token endpoint: status %d, %q: %q; check the client id and secret", refusal.Response.StatusCode, refusal.ErrorCode, description)
}
