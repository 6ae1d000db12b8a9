package textfile

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestDecode(t *testing.T) {
	for name, e := range map[string]encoding.Encoding{
		"UTF-8":                   unicode.UTF8,
		"UTF-8 with a mark":       unicode.UTF8BOM,
		"UTF-16LE":                unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":                unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
		"UTF-16LE without a mark": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"UTF-16BE without a mark": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
		"UTF-32LE":                utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
		"UTF-32BE":                utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
	} {
		for _, want := range []string{"", "a", "a\n", "grüß 😀\n\n  two \nthree"} {
			for _, end := range []string{"\n", "\r\n", "\r"} {
				saved, _ := e.NewEncoder().String(strings.ReplaceAll(want, "\n", end))
				if got := Decode([]byte(saved)); string(got) != want || Check(got) != nil {
					t.Errorf("%s with %q: got %q, want %q", name, end, got, want)
				}
			}
		}
	}
	for saved, want := range map[string]string{
		"\ufeffa\r\n\ufeffb\r\n": "a\nb\n",
		"a\r\r\nb\rc\n":          "a\nb\rc\n",
		"# caf\xe9\n":            "# caf\xe9\n",
	} {
		if got := Decode([]byte(saved)); string(got) != want {
			t.Errorf("%q: got %q, want %q", saved, got, want)
		}
	}
}

func TestCheck(t *testing.T) {
	for _, text := range []string{"a\ncaf\xe9\n", "a\nb\x00"} {
		if err := Check([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), "line 2 ") {
			t.Errorf(`%q: got %v, want an error that begins with "line 2 "`, text, err)
		}
	}
}
