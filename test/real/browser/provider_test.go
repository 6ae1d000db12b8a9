package browser

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

// provider is an identity provider on loopback. It signs in the person that a test names, without a form.
type provider struct {
	*mockoidc.MockOIDC
	secretFile string
}

// The people of the provider. Its flags make Ann an admin, Bob an editor and Cy a writer. Eve has no role.
var (
	ann = personIn("example.org", "Ann Admin", "ops")
	bob = personIn("example.org", "Bob Bartholomew Featherstonehaugh", "marketing")
	cy  = personIn("example.org", "Cy")
	eve = personIn("example.org.test", "Eve")
)

func personIn(domain, name string, groups ...string) *mockoidc.MockUser {
	first := strings.ToLower(strings.Fields(name)[0])
	return &mockoidc.MockUser{
		Subject:           first,
		Email:             first + "@" + domain,
		EmailVerified:     true,
		PreferredUsername: name,
		Groups:            groups,
	}
}

func startProvider(t *testing.T) *provider {
	t.Helper()
	findBrowser(t)
	mock, err := mockoidc.NewServer(nil)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", ports.Reserve(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := mock.Start(listener, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mock.Server.Close() })
	p := &provider{mock, filepath.Join(t.TempDir(), "secret")}
	if err := os.WriteFile(p.secretFile, []byte(mock.ClientSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return p
}

// flags returns the settings of nodes whose web page is at /ui/ below an address.
func (p *provider) flags(address string) []string {
	return []string{"--auth", "on", "--oidc-issuer", p.Issuer(), "--oidc-client-id", p.ClientID, "--oidc-client-secret-file", p.secretFile,
		"--oidc-page-url", address + "/ui/", "--oidc-roles", "group:ops=admin,group:marketing=editor,domain:example.org=write"}
}

// try clicks the button on a page that asks for a sign-in.
func (p *provider) try(tab *page, who *mockoidc.MockUser) {
	tab.t.Helper()
	p.QueueUser(who)
	tab.click("#provider button")
}

// signIn is try for a person with a role.
func (p *provider) signIn(tab *page, who *mockoidc.MockUser) {
	tab.t.Helper()
	p.try(tab, who)
	tab.shows("#role", who.PreferredUsername)
}
