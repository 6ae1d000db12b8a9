package textsearch

import "testing"

func TestIn(t *testing.T) {
	for _, c := range []struct {
		text, value string
		want        bool
	}{
		{"", "", true},
		{"DOC", "https://go.dev/Doc/", true},
		{"Zürich", "https://a.example/Z%C3%BCrich", true},
		{"zurich", "https://a.example/Z%c3%9cRICH", true},
		{"Zürich", "https://a.example/Z%FCrich", true},
		{"Zürich", "https://a.example/Zu%CC%88rich", true},
		{"Z%C3%BCrich", "Zürich", true},
		{"Zürich", "zurich", true},
		{"%C3%B", "https://a.example/Z%C3%BCrich", true},
		{"annual report", "https://a.example/Annual%20%52eport", true},
		{"new york", "https://a.example/?q=New+York", true},
		{"c++ bücher", "https://a.example/?q=c%2B%2B+b%C3%BCcher", true},
		{"new york", "https://a.example/new+york", false},
		{"cafe c++", "Why? Café C++", true},
		{"%2F", "https://a.example/", false},
		{"100%", "100% off", true},
		{"bücher.example", "https://www.XN--bcher-kva.example/", true},
		{"пример", "https://a.example/?to=https%3A%2F%2Fxn--e1afmkfd.example", true},
		{"xn--bcher-kva", "https://bücher.example/", true},
		{"xn--bch", "https://xn--bcher-kva.example/", true},
		{"xn--", "https://a.example/", false},
		{"creme", "Crème", true},
		{"crème", "CRE\u0300ME", true},
		{"strasse", "STRAẞE", true},
		{"lodz", "Łódź", true},
		{"istanbul", "İstanbul", true},
		{"ΟΔΟΣ", "οδός", true},
		{"sale", "ＳＡＬＥ", true},
		{"it's", "It’s", true},
		{"ガイド", "ｶﾞｲﾄﾞ", true},
		{"東京", "https://a.example/%E6%9D%B1%E4%BA%AC", true},
		{"한", "\u1112\u1161\u11ab", true},
		{"하", "한", false},
		{"か", "が", false},
		{"कल", "कुल", false},
		{"\u0643\u062a\u0628", "\u06a9\u064e\u062a\u200c\u0628", true},
		{"\u0301", "plain", false},
		{"\u200b", "Crème", false},
		{"\xff", "%", false},
	} {
		s := New(c.text)
		for range 2 { // the second time with used scratch space
			if got := s.In([]byte(c.value)); got != c.want {
				t.Errorf("%q in %q: got %t, want %t", c.text, c.value, got, c.want)
			}
		}
	}
}

func TestLowerASCII(t *testing.T) {
	for c := range 256 {
		for at := range 10 {
			text, want := []byte("@AZ[`az{Zz"), []byte("@az[`az{zz")
			if text[at], want[at] = byte(c), byte(c); 'A' <= c && c <= 'Z' {
				want[at] += 'a' - 'A'
			}
			if ascii := lowerASCII(text); string(text) != string(want) || ascii != (c < 0x80) {
				t.Fatalf("got %q, %t; want %q", text, ascii, want)
			}
		}
	}
}

var values = map[string]string{
	"plain":   "https://shop.example/Spring-Sale/items/12345?utm_source=newsletter",
	"escaped": "https://shop.example/Spring%20Sale/items/12345?next=%2Fcart%3Fa%3D1",
	"accents": "https://shop.example/Fr%C3%BChling/items/12345?utm_source=newsletter",
	"kana":    "春のセールのご案内とガイド",
}

func TestASCIIDoesNotAllocate(t *testing.T) {
	for _, name := range []string{"plain", "escaped"} {
		s, value := New("Zürich"), []byte(values[name])
		s.In(value)
		if n := testing.AllocsPerRun(10, func() { s.In(value) }); n > 0 {
			t.Errorf("%s: %v allocations, want 0", name, n)
		}
	}
}

func BenchmarkIn(b *testing.B) {
	for name, text := range values {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for s, value := New("winter"), []byte(text); b.Loop(); {
				s.In(value)
			}
		})
	}
}
