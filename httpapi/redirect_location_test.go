package httpapi

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// Clients decode a header as Latin-1, UTF-8 or not at all, so only ASCII leads all of them to the same page.
func TestLocationIsASCII(t *testing.T) {
	for _, c := range []struct{ url, want string }{
		{"https://de.example/wiki/Zürich", "https://de.example/wiki/Z%C3%BCrich"},
		{"https://Bücher.example:8443/ü?q=ä+b%2fc&d=日#é", "https://xn--bcher-kva.example:8443/%C3%BC?q=%C3%A4+b%2fc&d=%E6%97%A5#%C3%A9"},
		{"http://日本。example", "http://xn--wgv71a.example"},
		{"https://b%C3%BCcher.example/é", "https://b%C3%BCcher.example/%C3%A9"}, // already ASCII
		{"https://a.example/100%/%zz/%C3%A9?a={b}|c^`d'+%20%2F#!/x?y", "https://a.example/100%/%zz/%C3%A9?a=%7Bb%7D%7Cc%5E%60d'+%20%2F#!/x?y"},
		{"https://a.example/a?x[]=1|2#3|4", "https://a.example/a?x[]=1%7C2#3|4"},
		{"https://a.example/👍/{id}", "https://a.example/%F0%9F%91%8D/%7Bid%7D"},
		{"https://a.example?é", "https://a.example?%C3%A9"},
	} {
		node := &fakenode.Node{Stored: map[string]*pb.Link{"abc": {Url: c.url}, "def": {Url: c.url, ForwardQuery: true}}}
		s := newServer(t, node)
		for _, path := range []string{"/abc", "/abc?q=1", "/def"} {
			send(t, s, "GET", path, "").wantStatus(302).wantHeader("Location", c.want)
			send(t, s, "HEAD", path, "").wantStatus(302).wantHeader("Location", c.want)
		}
		if got := node.Stored["abc"].Url; got != c.url {
			t.Errorf("the link's URL became %s", got)
		}
	}
	s, err := New(Config{Service: &fakenode.Node{Name: "n1"}, BaseURL: "https://kürz.example"})
	if err != nil {
		t.Fatal(err)
	}
	send(t, s, "POST", "/v1/links", `{"url":"https://a.example/"}`).wantStatus(201).wantHeader("Location", "https://xn--krz-hoa.example/g00000")
}
