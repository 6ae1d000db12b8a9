package httpapi

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/oauth2"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const issuer, clientSecret = "https://id.example", "the-client-secret"

type object = map[string]any

// fakeProvider is an identity provider without a network. The browser tests use an independent one.
type fakeProvider struct {
	asked      url.Values // the query of the last authorization request
	claims     object     // of the next ID token
	userInfo   object
	signer     ed25519.PrivateKey
	ignorePKCE bool
	hangs      bool
	secret     string
	onlyInBody bool // where it accepts the secret
	infoFails  bool
	refusal    object // of a fresh code, which is then spent
}

var providerKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func (p *fakeProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.hangs {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	status, answer := 200, p.userInfo
	encode := base64.RawURLEncoding.EncodeToString
	switch _, secret, _ := r.BasicAuth(); {
	case r.URL.Path == "/.well-known/openid-configuration":
		answer = object{
			"issuer":                                issuer,
			"authorization_endpoint":                issuer + "/authorize",
			"token_endpoint":                        issuer + "/token",
			"userinfo_endpoint":                     issuer + "/userinfo",
			"scopes_supported":                      []string{"groups"},
			"jwks_uri":                              issuer + "/keys",
			"id_token_signing_alg_values_supported": []string{"EdDSA"},
		}
	case r.URL.Path == "/keys":
		answer = object{"keys": []object{{
			"kty": "OKP",
			"crv": "Ed25519",
			"x":   encode(providerKey.Public().(ed25519.PublicKey)),
		}}}
	case r.URL.Path == "/userinfo":
		if p.infoFails {
			status = 401
		}
	case secret+r.PostFormValue("client_secret") != p.secret, p.onlyInBody && secret != "":
		status, answer = 401, object{"error": "invalid_client", "error_description": "wrong secret " + clientSecret}
	case p.refusal != nil:
		status = 400
		answer = p.refusal
		p.refusal = object{"error": "invalid_grant"}
	case !p.ignorePKCE &&
		oauth2.S256ChallengeFromVerifier(r.PostFormValue("code_verifier")) != p.asked.Get("code_challenge"):
		status, answer = 400, object{"error": "invalid_grant"}
	default:
		all := object{
			"iss":   issuer,
			"aud":   "kgs",
			"sub":   "1",
			"exp":   time.Now().Unix() + 60,
			"nonce": p.asked.Get("nonce"),
		}
		maps.Copy(all, p.claims)
		payload, _ := json.Marshal(all)
		signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(payload)
		answer = object{"access_token": "a", "id_token": signed + "." + encode(ed25519.Sign(p.signer, []byte(signed)))}
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

// signInNodes are two front ends. Each sign-in starts on the first and ends on the second.
type signInNodes struct {
	t             *testing.T
	first, second *Server
	provider      *fakeProvider
	log           bytes.Buffer
}

func withSignIn(t *testing.T, test func(t *testing.T, n *listedNode, s *signInNodes)) {
	withDomains(t, func(t *testing.T, n *listedNode) {
		s := &signInNodes{t: t, provider: &fakeProvider{signer: providerKey, secret: clientSecret}}
		c := Config{
			Service: n.Node,
			Auth:    true,
			Logger:  hclog.New(&hclog.LoggerOptions{Output: &s.log, Level: hclog.Debug}),
			SignIn: &SignIn{
				Issuer:       issuer,
				ClientID:     "kgs",
				ClientSecret: clientSecret,
				PageURL:      base + "/ui/",
				Transport:    s.provider,
				Roles:        []string{"domain:example.org=write", "group:ops=admin", "group:brand=editor@go.example"},
			},
		}
		s.first, s.second = serverWith(t, c), serverWith(t, c)
		test(t, n, s)
		if log := s.log.String(); strings.Contains(log, clientSecret) || strings.Contains(log, "kgs_") {
			t.Errorf("the log has a secret:\n%s", log)
		}
	})
}

func (e exchange) member(name string) string {
	var members object
	json.Unmarshal(e.Body.Bytes(), &members)
	text, _ := members[name].(string)
	return text
}

// start returns the verifier of a new sign-in.
func (s *signInNodes) start() string {
	s.t.Helper()
	e := send(s.t, s.first, "POST", "/v1/sign-in", "", "X-Forwarded-Host: other.example").wantStatus(200)
	address, _ := url.Parse(e.member("url"))
	s.provider.asked = address.Query()
	if q := address.Query(); q.Get("redirect_uri") != base+"/ui/" ||
		q.Get("state") != e.member("state") ||
		strings.Contains(address.RawQuery, e.member("verifier")) {
		s.t.Errorf("people go to %s", address)
	}
	return e.member("verifier")
}

func (s *signInNodes) finish(verifier string) exchange {
	s.t.Helper()
	return send(s.t, s.second, "POST", "/v1/sessions", `{"code":"c","verifier":"`+verifier+`"}`)
}

func (s *signInNodes) try(claims object) exchange {
	s.t.Helper()
	s.provider.claims = claims
	return s.finish(s.start())
}

// session returns the header with the token of a new session.
func (s *signInNodes) session(claims object) string {
	s.t.Helper()
	return "X-Api-Key: " + s.try(claims).wantStatus(201).wantHeader("Cache-Control", "no-store").member("token")
}

func annWith(more object) object {
	claims := object{"name": "Ann", "email": "Ann@example.org", "email_verified": true}
	maps.Copy(claims, more)
	return claims
}

func TestTheLifeOfASession(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, n *listedNode, s *signInNodes) {
		people := newTeam(n)
		self := func(token string) exchange { return send(t, s.first, "GET", "/v1/tokens/self", "", token) }
		sessions := func() int {
			return strings.Count(send(t, s.first, "GET", "/v1/tokens", "", people["root"]).Body.String(), `"person":"Ann"`)
		}
		leaves, revoked, stays := s.session(annWith(nil)), s.session(annWith(nil)), s.session(annWith(object{"groups": []string{"brand"}}))
		self(leaves).wantBody(`{"auth":true,"person":"Ann","role":"write","owner":"ann@example.org"}` + "\n")
		self(stays).wantBody(`{"auth":true,"person":"Ann","role":"editor","owner":"ann@example.org","domain":"go.example"}` + "\n")

		send(t, s.first, "DELETE", "/v1/sessions/self", "", people["ann"]).wantProblem(404, "not_found", "not a session")
		send(t, s.first, "DELETE", "/v1/sessions/self", "", leaves).wantStatus(204)
		send(t, s.first, "DELETE", "/v1/tokens/"+strings.Split(revoked, "_")[1], "", people["root"]).wantStatus(204)
		self(leaves).wantStatus(401)
		self(revoked).wantStatus(401)
		if got := sessions(); got != 1 {
			t.Errorf("%d sessions are listed, want 1", got)
		}
	})
}

func TestASessionExpires(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, n *listedNode, s *signInNodes) {
		c := s.second.config
		c.Registry, c.SignIn.SessionTTL = nil, time.Minute
		s.second = serverWith(t, c)
		ann := s.session(annWith(nil))
		time.Sleep(time.Minute)
		send(t, s.first, "GET", "/v1/tokens/self", "", ann).wantStatus(401)
		n.send("GET", "/v1/tokens", "").wantBody(`{"tokens":[]}` + "\n")
	})
}

func TestARuleNamesTheDefaultDomainByItsHost(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		c := s.second.config
		c.Registry = nil
		c.BaseURL = base
		c.SignIn.Roles = []string{"domain:example.org=editor@kgs.example"}
		s.second = serverWith(t, c)
		send(t, s.first, "GET", "/v1/tokens/self", "", s.session(annWith(nil))).wantText(`"domain":"default"`)
	})
}

func TestWhoIsNotSignedIn(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		s.try(annWith(object{"email": "ann@example.com"})).wantProblem(403, "sign_in_refused", "ann@example.com has no role")
		s.try(annWith(object{"email_verified": false})).wantProblem(403, "sign_in_refused", "not verified")
		for _, wrong := range []object{{"aud": "other"}, {"iss": "https://other.example"}, {"exp": 1}, {"sub": ""}} {
			s.try(annWith(wrong)).wantProblem(502, "provider_failed")
		}
		for _, s.provider.ignorePKCE = range []bool{false, true} {
			other := s.start()
			s.provider.claims = annWith(nil)
			s.start()
			s.finish(other).wantProblem(403, "sign_in_refused", "sign in again")
		}
		s.finish("short").wantProblem(400, "invalid_request", "verifier")
		s.provider.signer = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize))
		s.try(annWith(nil)).wantProblem(502, "provider_failed")
	})
}

func TestUserInfoCompletesAnIDToken(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		s.provider.userInfo = annWith(object{"sub": "1", "groups": "ops"})
		send(t, s.first, "GET", "/v1/tokens/self", "", s.session(nil)).wantBody(`{"auth":true,"person":"Ann","role":"admin","owner":"ann@example.org"}` + "\n")
		s.try(object{"sub": "2"}).wantProblem(403, "sign_in_refused")
		s.provider.userInfo = object{"sub": "1", "email": "ann@example.com", "email_verified": true}
		s.try(object{"email": "boss@example.org"}).wantProblem(403, "sign_in_refused", "not verified")
	})
}

// restart gives both nodes other settings.
func (s *signInNodes) restart(change func(*SignIn)) {
	c := s.second.config
	c.Registry = nil
	change(c.SignIn)
	s.first, s.second = serverWith(s.t, c), serverWith(s.t, c)
}

func TestScopesCanBeAddedAndRemoved(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		for setting, want := range map[string]string{"": "openid email profile groups", "-groups": "openid email profile", "roles -profile,email": "openid email groups roles"} {
			s.restart(func(c *SignIn) { c.Scopes = strings.Split(setting, ",") })
			s.start()
			if s.provider.asked.Get("scope") != want {
				t.Errorf("%q: %q, want %q", setting, s.provider.asked.Get("scope"), want)
			}
		}
	})
}

func TestUserInfoMayFailIfTheIDTokenSuffices(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		unsure := annWith(object{"email_verified": nil, "groups": "staff"})
		s.provider.infoFails = true
		s.try(unsure).wantProblem(502, "provider_failed") // the owner is unknown
		s.restart(func(c *SignIn) { c.TrustEmail, c.Roles = true, append(c.Roles, "email:boss@example.org=admin") })
		s.session(unsure)
		s.session(object{"email": "boss@example.org"})
		s.try(annWith(nil)).wantProblem(502, "provider_failed") // a group might give her more

		s.provider.infoFails, s.provider.userInfo = false, annWith(object{"sub": "1", "email_verified": false})
		s.try(unsure).wantProblem(403, "sign_in_refused", "not verified")
	})
}

func TestWithheldGroupsAreReported(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		overage := annWith(object{"_claim_names": object{"groups": "src1"}, "_claim_sources": object{"src1": object{"endpoint": issuer + "/groups"}}})
		s.try(object{"hasgroups": true}).wantProblem(403, "sign_in_refused", "too many")
		for rule, warns := range map[string]bool{"group:ops=admin": true, "group:guests=read": false} {
			s.restart(func(c *SignIn) { c.Roles = []string{"domain:example.org=write", rule} })
			s.log.Reset()
			send(t, s.first, "GET", "/v1/tokens/self", "", s.session(overage)).wantText(`"role":"write"`)
			if strings.Contains(s.log.String(), "overage") != warns {
				t.Errorf("with %s, the log has:\n%s", rule, &s.log)
			}
		}
	})
}

func TestTheProvidersReasonIsPassedOn(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		for _, s.provider.onlyInBody = range []bool{false, true} {
			for kind, status := range map[string]int{"invalid_request": 502, "invalid_grant": 403} {
				s.log.Reset()
				s.provider.refusal = object{"error": kind, "error_description": "no policy for " + clientSecret}
				s.try(nil).wantStatus(status).wantText("no policy for xxxxx")
				if !strings.Contains(s.log.String(), "no policy for xxxxx") {
					t.Errorf("the log lacks the reason:\n%s", &s.log)
				}
			}
		}
		s.provider.refusal = nil
		s.session(annWith(nil))
	})
}

func TestAnErrorInsteadOfACodeIsLogged(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		body := `{"error":"invalid_scope:\ngroups` + strings.Repeat("x", 1000) + `","verifier":"` + s.start() + `"}`
		send(t, s.second, "POST", "/v1/sessions", body).wantProblem(403, "sign_in_refused", "invalid_scope")
		if log := s.log.String(); !strings.Contains(log, "invalid_scope") ||
			strings.Contains(log, "invalid_scope:\n") ||
			strings.Contains(log, strings.Repeat("x", 300)) {
			t.Errorf("want the reason on one short line:\n%s", log)
		}
	})
}

func TestAProviderThatFails(t *testing.T) {
	t.Parallel()
	withSignIn(t, func(t *testing.T, _ *listedNode, s *signInNodes) {
		s.provider.hangs = true
		send(t, s.first, "GET", "/v1/sign-in", "").wantBody(`{"enabled":true,"page_url":"` + base + `/ui/"}` + "\n")
		send(t, s.first, "POST", "/v1/sign-in", "").wantProblem(502, "provider_failed", "log of node n1")
		s.provider.hangs = false
		ann := s.session(annWith(nil))

		s.provider.hangs = true
		s.try(annWith(nil)).wantProblem(502, "provider_failed")
		send(t, s.second, "GET", "/v1/links", "", ann).wantStatus(200)

		s.provider.hangs, s.provider.secret = false, "rotated"
		s.try(annWith(nil)).wantProblem(502, "provider_failed")
		if log := s.log.String(); !strings.Contains(log, "invalid_client") {
			t.Errorf("the log lacks the reason:\n%s", log)
		}
	})
}

func TestSignInIsOffByDefault(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := guardedServer(t, newNode(t))
		send(t, s, "GET", "/v1/sign-in", "").wantBody(`{"enabled":false}` + "\n")
		send(t, s, "POST", "/v1/sign-in", "").wantProblem(404, "not_found", "--oidc-issuer")
	})
}
