package signin

import (
	"strings"
	"testing"
)

func TestRefusalAdvisesWhatHelps(t *testing.T) {
	for want, said := range map[string]claims{
		"--oidc-trust-email":        {"email": "ann@example.org"},
		"--oidc-trust-email=always": {"email": "ann@example.org", "email_verified": false},
		"through a group":           {"email": "änn@example.org", "email_verified": true},
		"ask an admin":              {"email": "ann@example.org", "email_verified": true},
	} {
		if got := refusal(Config{}.personOf(said), said).Error(); !strings.HasSuffix(got, want) {
			t.Errorf("%v: got %q, want it to end with %q", said, got, want)
		}
	}
}
