package httpapi

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Clients decode a header as Latin-1, UTF-8 or not at all, so only ASCII leads all of them to the same page.
func TestLocationIsASCII(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for i, c := range []struct{ url, want string }{
			{"https://de.example/wiki/Zürich", "https://de.example/wiki/Z%C3%BCrich"},
			{"https://Bücher.example:8443/ü?q=ä+b%2fc&d=日#é", "https://xn--bcher-kva.example:8443/%C3%BC?q=%C3%A4+b%2fc&d=%E6%97%A5#%C3%A9"},
			{"http://日本。example", "http://xn--wgv71a.example"},
			{"https://b%C3%BCcher.example/é", "https://b%C3%BCcher.example/%C3%A9"}, // already ASCII
			{"https://a.example/100%/%zz/%C3%A9?a={b}|c^`d'+%20%2F#!/x?y", "https://a.example/100%/%zz/%C3%A9?a=%7Bb%7D%7Cc%5E%60d'+%20%2F#!/x?y"},
			{"https://a.example/a?x[]=1|2#3|4", "https://a.example/a?x[]=1%7C2#3|4"},
			{"https://a.example/👍/{id}", "https://a.example/%F0%9F%91%8D/%7Bid%7D"},
			{"https://a.example?é", "https://a.example?%C3%A9"},
		} {
			plain, forwarding := fmt.Sprint("plain", i), fmt.Sprint("forwarding", i)
			node.add(linksByKey{plain: {Url: c.url}, forwarding: {Url: c.url, ForwardQuery: true}})
			for _, path := range []string{"/" + plain, "/" + plain + "?q=1", "/" + forwarding} {
				send(t, s, "GET", path, "").wantStatus(302).wantHeader("Location", c.want)
				send(t, s, "HEAD", path, "").wantStatus(302).wantHeader("Location", c.want)
			}
			check.Equal(t, node.stored(plain).Url, c.url)
		}
		s = serverWith(t, Config{Service: node, BaseURL: "https://kürz.example"})
		send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"new"}`).wantStatus(201).wantHeader("Location", "https://xn--krz-hoa.example/new")
	})
}
