package weburl

import (
	"net/url"
	"strings"
	"testing"
)

// isPlainHost is true only for hosts that the mapping does not change.
func FuzzPlainHost(f *testing.F) {
	for _, seed := range []string{"", ".", "a", "www.example.org", "a_b.c-d", "-a.-b-", "a..b", ".a", "ab--c.d", "xn--a", "1.2.3.4", strings.Repeat("a", 300), strings.Repeat("a.", 200)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, host string) {
		if !isPlainHost(host) {
			return
		}
		unescaped, err := url.PathUnescape(host)
		mapped, idnaErr := hostProfile.ToASCII(host)
		if err != nil || unescaped != host || idnaErr != nil || mapped != host {
			t.Fatalf("%q: unescaped %q, %v; mapped %q, %v", host, unescaped, err, mapped, idnaErr)
		}
	})
}

// Punycode takes quadratic time, so hosts that are too long for the DNS are not converted.
func TestLongHosts(t *testing.T) {
	label := func(n int) string {
		letters := make([]rune, n)
		for i := range letters {
			letters[i] = '一' + rune(i)
		}
		return string(letters)
	}
	for host, want := range map[string]error{
		label(maxLabel) + "。" + label(maxLabel):       nil,
		"b" + strings.Repeat("\u00ad", 100) + "ücher": nil, // the mapping removes soft hyphens
		label(maxLabel + 1):                           errLabel,
		url.PathEscape(label(maxLabel + 1)):           errLabel,
		strings.Repeat("㍿", 16):                       errLabel, // each becomes four
		label(MaxURL):                                 errHost,
	} {
		if _, err := ParseAuthority(host + ".example"); err != want {
			t.Errorf("%.30q of %d bytes: %v, want %v", host, len(host), err, want)
		}
	}
	if got := Location("https://" + label(maxLabel+1) + "/"); strings.Contains(got, "xn--") {
		t.Errorf("a stored URL was converted: %s", got)
	}
}

func TestIsAuthority(t *testing.T) {
	for text, want := range map[string]bool{
		"go.example": true, "Go_1.example.:8443": true, "10.0.0.1:80": true, "[2001:db8::1]": true, "[::1]:8080": true,
		"": false, ":80": false, "x:@other.example": false, "a/b.example": false, "a.example:0": false, "a:b:80": false, "[x]": false,
		"a.example:80/x": false, strings.Repeat("a", MaxAuthority+1): false,
	} {
		if IsAuthority(text) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

func TestDomainNames(t *testing.T) {
	for text, want := range map[string]string{
		"Go.Example.COM.:8443": "go.example.com", "BÜCHER.example": "xn--bcher-kva.example", "faß。example": "xn--fa-hia.example",
		"go": "go", "a.localhost": "a.localhost", "DEFAULT": "default",
		"": "", "localhost": "", "192.0.2.1": "", "[::1]": "", "*.example": "", "https://a.example": "", "a.example/x": "",
		"a..example": "", "a b": "", "xn--0.example": "", "a.example:x": "", strings.Repeat("a", 64) + ".example": "",
	} {
		if got, err := DomainName(text); got != want || (err == nil) != (want != "") {
			t.Errorf("DomainName(%q) = %q, %v; want %q, or an error if that is empty",
				text, got, err, want)
		}
	}
}
