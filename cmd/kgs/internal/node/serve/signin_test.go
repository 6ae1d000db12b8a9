package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSignInSettings(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("\ufeffsesame\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const valid = "--auth on --base-url https://s.example/go/ --oidc-issuer https://id.example --oidc-client-id kgs --oidc-roles group:a=read,group:b=admin "
	for args, want := range map[string]string{
		valid: "",
		valid + "--oidc-trust-email --oidc-scopes=-groups": "",
		valid + "--oidc-scopes=-openid":                    `--oidc-scopes "-openid": only`,
		valid + "--auth off":                               "needs --auth on",
		valid + "--base-url=":                              "--oidc-page-url: want",
		valid + "--oidc-roles staff":                       `--oidc-roles "staff": want`,
		valid + "--oidc-client-secret-file sesame":         "--oidc-client-secret-file: no such file",
		"--auth on --oidc-client-id kgs":                   "--oidc-issuer: want",
	} {
		f, flags := newNodeFlags()
		if err := flags.Parse(append([]string{"--oidc-client-secret-file", file}, strings.Fields(args)...)); err != nil {
			t.Fatal(err)
		}
		switch c, err := f.signInConfig(); {
		case want == "" &&
			(err != nil || c.AlwaysTrustEmail || c.ClientSecret != "sesame" || c.PageURL != "https://s.example/go/ui/"):
			t.Errorf("%s: got %+v, %v; want the secret and the page's URL, no AlwaysTrustEmail and no error",
				args, c, err)
		case want != "" &&
			(err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame")):
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestGroupsWithCommas(t *testing.T) {
	for text, want := range map[string]string{
		"group:cn=admin,ou=read,dc=example=admin, domain:a.example=read,": "group:cn=admin,ou=read,dc=example=admin|domain:a.example=read",
		"group:Sales, \"EU\"=editor@go.example\r\ngroup:b=read":           `group:Sales, "EU"=editor@go.example|group:b=read`,
		`group:CN=Sales\, EU,DC=example=read`:                             `group:CN=Sales\, EU,DC=example=read`,
		`group:a=read,"group:b,c=write"`:                                  "group:a=read|group:b,c=write",
		"group:a=read,grop:b=admin":                                       "group:a=read|grop:b=admin",
		"group:a,group:b=admin":                                           "group:a|group:b=admin",
	} {
		f, flags := newNodeFlags()
		if err := flags.Set("oidc-roles", text); err != nil || strings.Join(f.signIn.Roles, "|") != want {
			t.Errorf(`%q: %q, %v; want strings.Join(f.signIn.Roles, "|") = %q and no error`,
				text, f.signIn.Roles, err, want)
		}
	}
}
