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
	"github.com/hashicorp/go-hclog"
	"golang.org/x/oauth2"
)

const (
	providerTimeout = 10 * time.Second // for all requests to the provider that one request causes
	discoveryKept   = time.Hour
	maxResponse     = 1 << 20 // bytes
)

// provider talks to the identity provider. It first does so when somebody signs in, so a node
// starts without it.
type provider struct {
	Config
	rules  []rule
	log    hclog.Logger
	client *http.Client
	latest atomic.Pointer[discovery]
}

// discovery is what the provider has said about itself.
type discovery struct {
	*oidc.Provider
	oauth *oauth2.Config
	at    time.Time
	style atomic.Int32 // the oauth2.AuthStyle that has worked
}

func newProvider(c Config, log hclog.Logger) *provider {
	client := &http.Client{Timeout: providerTimeout, Transport: guardedTransport{cmp.Or(c.Transport, http.DefaultTransport)}}
	p := &provider{Config: c, log: log.With("issuer", c.Issuer), client: client}
	for _, text := range c.Roles {
		r, _ := parseRule(text)
		p.rules = append(p.rules, r)
	}
	return p
}

// guardedTransport keeps secrets off plain HTTP, also after a redirect, and limits the size of
// responses.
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
	if groupsCanRaise(p.rules, grant{}) && slices.Contains(offered.Scopes, "groups") { // other providers refuse this scope
		scopes = append(scopes, "groups")
	}

	for _, scope := range p.scopeChanges() {
		if unwanted, ok := strings.CutPrefix(scope, "-"); ok {
			scopes = slices.DeleteFunc(scopes, func(s string) bool { return s == unwanted })
		} else if !slices.Contains(scopes, scope) {
			scopes = append(scopes, scope)
		}
	}

	d := &discovery{
		Provider: found,
		at:       time.Now(),
		oauth: &oauth2.Config{
			ClientID:     p.ClientID,
			ClientSecret: p.ClientSecret,
			Endpoint:     found.Endpoint(),
			RedirectURL:  p.PageURL,
			Scopes:       scopes,
		},
	}
	if p.ClientSecret == "" {
		d.style.Store(int32(oauth2.AuthStyleInParams))
	}

	p.latest.Store(d)
	return d, nil
}

// nonceOf derives the nonce from the verifier. So a stolen authorization code is useless even if the provider
// ignores PKCE.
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
	token, err := d.exchange(ctx, code, verifier)
	if err != nil {
		return nil, err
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
	return said, p.addUserInfo(ctx, d, token, said)
}

// addUserInfo adds the claims from the provider's user info endpoint to the claims of the ID token (the parameter
// "said"). Some providers report a person's email address or groups only at that endpoint.
//
// If the user info cannot be fetched, addUserInfo returns an error only if the missing claims could change the person's
// role, or the name under which the person owns links. Otherwise it logs a warning, and the sign-in uses the ID token
// alone.
func (p *provider) addUserInfo(ctx context.Context, d *discovery, token *oauth2.Token, said claims) error {
	hasEmail := said["email"] != nil
	settled := hasEmail && (said["email_verified"] != nil || p.AlwaysTrustEmail) // or the user info may call it unverified
	if d.UserInfoEndpoint() == "" || settled && (said.find(p.GroupsClaim) != nil || !groupsCanRaise(p.rules, grant{})) {
		return nil
	}

	info, err := d.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil && info.Subject == said.text("sub") { // OpenID Connect Core, 5.3.2
		var more claims
		err = info.Claims(&more)
		said.complete(more)
	}

	switch {
	case err == nil:
	case p.lacksGroups(said) && !said.withholds(p.GroupsClaim):
		return fmt.Errorf("the ID token lacks the claim %s, and the user info fails: %w", p.GroupsClaim, err)
	case settled, hasEmail && p.TrustEmail, !slices.Contains(d.oauth.Scopes, "email"):
		p.log.Warn("the user info fails, so a sign-in uses only the ID token", "reason", fmt.Sprintf("%.500v", err))
	default:
		return fmt.Errorf("the ID token lacks email or email_verified, and the user info fails: %w", err)
	}

	return nil
}

// lacksGroups reports whether the claims have no groups, although one could give the person a
// higher role.
func (p *provider) lacksGroups(said claims) bool {
	return said.find(p.GroupsClaim) == nil && groupsCanRaise(p.rules, grantOf(p.rules, p.personOf(said)))
}
