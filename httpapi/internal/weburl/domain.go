package weburl

import (
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
)

// CutPort splits host[:port]. port includes the colon.
func CutPort(authority string) (host, port string) {
	if at := strings.LastIndexByte(authority, ':'); at > strings.LastIndexByte(authority, ']') {
		return authority[:at], authority[at:]
	}
	return authority, ""
}

// DomainName returns the stored form of a domain's name: lower-case ASCII without a port or a final dot.
func DomainName(text string) (string, error) {
	name, port := CutPort(text)
	_, err := CanonicalPort(strings.TrimPrefix(port, ":"))
	if err == nil && !isPlainHost(name) && len(name) <= 4*fsm.MaxDomainName {
		name, err = hostProfile.ToASCII(name)
	}
	if name = strings.TrimSuffix(name, "."); err != nil || !fsm.IsDomainName(name) || endsInNumber(name) || name == "localhost" {
		return "", problem.Invalidf("domain %.80q: want a host name such as go.example.com, without a scheme or path, of at most %d characters", text, fsm.MaxDomainName).About("domain")
	}
	return name, nil
}
