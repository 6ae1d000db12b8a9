package signin

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func read(t *testing.T, c Config, text string) person {
	t.Helper()
	var said claims
	if err := json.Unmarshal([]byte("{"+text+"}"), &said); err != nil {
		t.Fatal(err)
	}
	return c.personOf(said)
}

func TestWhoGetsWhichRole(t *testing.T) {
	var rules []rule
	for _, text := range []string{"domain:Kiosk.org=write", "group:cn=ops=admin", "group:brand=editor@Go.example", "group:7=editor", "email:Guest@other.org=read"} {
		r, err := parseRule(text)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, r)
	}
	plain, trusting := Config{GroupsClaim: "groups"}, Config{TrustEmail: true}
	verified := func(email string) string { return `"email_verified":true,"email":"` + email + `"` }
	for _, tt := range []struct {
		c          Config
		said, want string
	}{
		{plain, verified("Ann@KIOSK.org"), "WRITE"},
		{plain, `"email_verified":"true","email":"ann@kiosk.org"`, "WRITE"},
		{plain, verified("guest@other.org"), "READ"},
		{plain, verified("ann@other.org"), "NO_ROLE"},
		{plain, verified("ann@sub.kiosk.org"), "NO_ROLE"},
		{plain, verified("ann@notkiosk.org"), "NO_ROLE"},
		{plain, verified("ann@kiosk.org.example"), "NO_ROLE"},
		{plain, verified("ann@kiosk.org@other.org"), "NO_ROLE"},
		{plain, verified("ann@other.org@kiosk.org"), "NO_ROLE"},
		{plain, verified(`ann@\u212aiosk.org`), "NO_ROLE"}, // the Kelvin sign is k in lower case
		{plain, `"email":"ann@kiosk.org"`, "NO_ROLE"},
		{plain, `"name":"ann@kiosk.org","preferred_username":"ann@kiosk.org","email_verified":true`, "NO_ROLE"},
		{trusting, `"email":"ann@kiosk.org"`, "WRITE"},
		{trusting, `"email":"ann@kiosk.org","email_verified":false`, "NO_ROLE"},
		{Config{AlwaysTrustEmail: true}, `"email":"ann@kiosk.org","email_verified":false`, "WRITE"},
		{Config{Issuer: google}, verified("ann@kiosk.org"), "NO_ROLE"},
		{Config{Issuer: google}, verified("ann@kiosk.org") + `,"hd":"kiosk.org"`, "WRITE"},

		{plain, `"groups":["7","cn=ops","brand"]`, "ADMIN"},
		{plain, `"groups":"brand",` + verified("ann@kiosk.org"), "EDITOR go.example"},
		{plain, `"groups":["brand",7]`, "EDITOR"},
		{plain, `"groups":{"brand":{"1":"org"}}`, "EDITOR go.example"},
		{plain, `"groups":["Brand","brand x",{"brand":false},null,true]`, "NO_ROLE"},
		{Config{GroupsClaim: "realm.roles"}, `"realm":{"roles":["7"]}`, "EDITOR"},
		{Config{GroupsClaim: "https://a.example/roles"}, `"https://a.example/roles":["7"],"groups":["cn=ops"]`, "EDITOR"},
	} {
		g := grantOf(rules, read(t, tt.c, tt.said))
		if got := strings.TrimSpace(fmt.Sprint(g.role, " ", g.domain)); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.said, got, tt.want)
		}
	}
}

func TestPeopleCannotChooseTheirOwner(t *testing.T) {
	const chosen = `"name":"shop\n\u202e","preferred_username":"shop","email":"shop@example.org","sub":`
	one, other := read(t, Config{}, chosen+`"shop"`), read(t, Config{}, chosen+`"2"`)
	elsewhere := read(t, Config{Issuer: "https://b.example"}, chosen+`"shop"`)
	if one.name != "shop" ||
		!strings.HasPrefix(one.owner, "person-") ||
		one.owner == other.owner ||
		one.owner == elsewhere.owner {
		t.Errorf(`got %+v, %+v and %+v; want name = "shop", the prefix "person-" in owner, owner != %q and owner != %q`,
			one, other, elsewhere, other.owner, elsewhere.owner)
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, text := range []string{"", "staff=write", "group:staff", "group:=read", "group:a=root", "group:a=admin@go.example", "group:a=editor@",
		"domain:*.example.org=read", "domain:@example.org=read", "domain:=read", "email:ann=read"} {
		if _, err := parseRule(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
	err := Config{Issuer: "http://id.example", PageURL: "https://s.example/", SessionTTL: 1}.Validate()
	for _, setting := range []string{"issuer", "client-id", "page-url", "roles", "session-ttl"} {
		if !strings.Contains("\n"+err.Error(), "\n"+setting) {
			t.Errorf("no mistake in %s: %v", setting, err)
		}
	}
}
