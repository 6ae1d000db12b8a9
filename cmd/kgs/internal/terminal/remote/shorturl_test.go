package remote

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestParse(t *testing.T) {
	site := func(base string) linkSite {
		return linkSite{[]client.Domain{{Name: "default", BaseURL: base}, {Name: "xn--bcher-kva.example"}}, []string{"http://127.0.0.1:8080", "https://n2.example:8443"}}
	}
	withBase, withoutBase := site("https://s.example/go/"), site("http://127.0.0.1:8080/")
	limited := linkSite{withBase.Domains[1:], withBase.Nodes}
	for _, c := range []struct {
		site        linkSite
		want, texts string
	}{
		{withBase, "{default a.b- false}", `https://s.example/go/a.b- HTTP://S.example.:443/go/a.b-/ s.example/go/a.b-?u=https://x/y#%z <https://s.example/go/a.b->,
			https://s.example/go/a.b-+ https://s.example/go/a.b-/qr?size=2 https://s.example/go/a%2Eb- localhost:8080/a.b- [::1]:8080/go/a.b- https://n2.example:8443/a.b-.`},
		{withBase, "{default go false}", "https://s.example/go/go localhost:8080/go"},
		{withBase, "{xn--bcher-kva.example go false}", "https://Bücher.example/go/ xn--bcher-kva.example:8080/go"},
		{withBase, "not a short URL of this cluster", "https://s.example/jobs https://s.example/good https://other.example/go/jobs localhost:8081/jobs"},
		{withBase, "want one key", "https://s.example/go/a/b https://bücher.example/ https://bücher.example http://localhost:8080/?a=b"},
		{withBase, "neither", "https://s.example/%zz"},
		{withoutBase, "{default jobs true}", "https://proxy.example/jobs"},
		{withoutBase, "{default jobs false}", "http://localhost:8080/jobs"},
		{limited, "{xn--bcher-kva.example jobs false}", "bücher.example/jobs"},
		{limited, "not the domain of this token", "http://localhost:8080/jobs https://s.example/jobs"},
	} {
		for text := range strings.FieldsSeq(c.texts) {
			if got := fmt.Sprint(c.site.Parse(text)); !strings.Contains(got, c.want) {
				t.Errorf("%s: got %s, want %s", text, got, c.want)
			}
		}
	}
	for text, want := range map[string]string{"Default": "default", "s.example": "default", "BÜCHER.example": "xn--bcher-kva.example", "x.example": "x.example"} {
		if got := withBase.Domain(text); got != want {
			t.Errorf("domain %s: got %s, want %s", text, got, want)
		}
	}
}
