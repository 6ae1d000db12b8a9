package weburl

import "testing"

func TestMove(t *testing.T) {
	const elsewhere, moved, refused = "elsewhere", "moved", "refused"
	for _, c := range []struct {
		from, to string
		want     map[string]string
	}{
		{"https://old.example", "https://new.example", map[string]string{
			"https://old.example": "https://new.example", "https://old.example?a=%2f#b": "https://new.example?a=%2f#b",
			"HTTPS://OLD.example.:443//A": "https://new.example//A", "https://old.example.org/": elsewhere, "https://old.example:8443/": elsewhere,
			"https://old.example:80/": elsewhere, "http://old.example/": elsewhere, "https://a.example/?https://old.example": elsewhere}},
		{"https://old.example/", "https://new.example", map[string]string{
			"https://old.example/.org/a": "https://new.example/.org/a", "https://old.example": "https://new.example", "https://old.example//a": "https://new.example//a"}},
		{"https://bücher.example", "https://new.example/", map[string]string{"https://xn--bcher-kva.example/a": "https://new.example/a"}},
		{"http://127.0.0.1:81", "http://localhost:81", map[string]string{"http://127.0.0.1:81/a": "http://localhost:81/a", "http://127.0.0.2:81/a": elsewhere}},
		{"https://a.example/blog", "https://b.example/?p=1", map[string]string{
			"https://a.example/blog?q#r": "https://b.example/?p=1&q#r", "https://a.example/blogger": elsewhere, "https://a.example/Blog": elsewhere}},
		{"https://a.example/p?id=", "https://b.example", map[string]string{"https://a.example/p?id=7": "https://b.example/7"}},
		{"https://a.example/p?id=", "https://b.example/posts/", map[string]string{
			"https://a.example/p?id=7&a=1&b=2": "https://b.example/posts/7?a=1&b=2", "https://a.example/p?id=7#a&b": "https://b.example/posts/7#a&b"}},
		{"https://a.example/p?id=7", "https://b.example", map[string]string{"https://a.example/p?id=7&a=1": "https://b.example?a=1"}},
		{"https://a.example/p?id=7", "https://b.example/?p=7", map[string]string{"https://a.example/p?id=7&a=1": "https://b.example/?p=7&a=1"}},
		{"https://a.example/p?", "https://b.example/q", map[string]string{"https://a.example/p?a=1&b=2": "https://b.example/q?a=1&b=2"}},
		{"https://a.example/", "https://a.example/en/", map[string]string{
			"https://a.example/a": "https://a.example/en/a", "https://a.example/end": "https://a.example/en/end", "https://a.example/en/a": moved, "https://a.example/en": moved}},
		{"https://a.example/v1/", "https://a.example/v1/old", map[string]string{"https://a.example/v1/older": "https://a.example/v1/old/older"}},
		{"https://a.example/en", "https://a.example", map[string]string{"https://a.example/en/a": "https://a.example/a", "https://a.example/en/en/a": refused}},
	} {
		m, err := NewMove(c.from, c.to)
		if err != nil {
			t.Fatal(err)
		}
		for url, want := range c.want {
			got := map[Place]string{Elsewhere: elsewhere, Moved: moved}[m.Locate(url)]
			if got == "" {
				if got, err = m.Apply(url); err != nil {
					got = refused
				}
			}
			if got != want {
				t.Errorf("from %s to %s: %s gives %s, want %s", c.from, c.to, url, got, want)
			}
		}
	}
	for _, pair := range [][2]string{{"old.example", "https://a.example"}, {"https://a.example", ""}, {"https://a.example", "https://A.example/"}} {
		if _, err := NewMove(pair[0], pair[1]); err == nil {
			t.Errorf("%q is accepted", pair)
		}
	}
}
