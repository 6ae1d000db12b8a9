package textfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func TestDecode(t *testing.T) {
	for name, e := range map[string]encoding.Encoding{
		"UTF-8":             unicode.UTF8,
		"UTF-8 with a mark": unicode.UTF8BOM,
		"UTF-16LE":          unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":          unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		for _, want := range []string{"", "a", "a\n", "grüß 😀\n\n  two \nthree"} {
			for _, end := range []string{"\n", "\r\n", "\r"} {
				saved, _ := e.NewEncoder().String(strings.ReplaceAll(want, "\n", end))
				if got, err := Decode([]byte(saved)); string(got) != want || err != nil {
					t.Errorf("%s with %q: got %q, %v; want %q", name, end, got, err, want)
				}
			}
		}
	}

	for saved, want := range map[string]string{
		"\ufeffa\r\n\ufeffb\r\n": "a\nb\n",
		"a\r,b\nc\r,d\n":         "a\r,b\nc\r,d\n",
		"a\r b\nc\r d\n":         "a\r b\nc\r d\n",
		"a\r,b\"\nc\r,d\n":       "a\r,b\"\nc\r,d\n",
		"a\rb\nc\n":              "a\nb\nc\n",
		"a,b\r,\"c\nd\"\r":       "a,b\n,\"c\nd\"\n",
		"a\rb\rc\n":              "a\nb\nc\n",
		"a\r\r\nb\rc\n":          "a\nb\rc\n",
		"\"a\nb\"\rc\r":          "\"a\nb\"\nc\n",
	} {
		if got, err := Decode([]byte(saved)); string(got) != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", saved, got, err, want)
		}
	}
}

func TestOtherEncodingsAreRefused(t *testing.T) {
	for saved, want := range map[string]string{
		"a\ncaf\xe9\n":                  "line 2 ",
		"\ufeffa\r\ncaf\xe9":            "line 2 ",
		"a\r\r\nb\r\r\ncaf\xe9":         "line 3 ",
		"a\r\"b\nc\"\rd\rcaf\xe9":       "line 4 ",
		"a\rb\rcaf\xe9\r":               "line 3 ",
		"a\x00\n\x00":                   "line 1 ", // UTF-16 without a mark
		"\xff\xfe\x00\x00a\x00\x00\x00": "line 1 ", // UTF-32
	} {
		if _, err := Decode([]byte(saved)); !errors.Is(err, ErrEncoding) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want an error that begins with %q", saved, err, want)
		}
	}
}

func TestAPEMFileMayHaveCommentsInAnyCodePage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(path, []byte("\ufeff# caf\xe9\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	if got, err := ReadPEM(path); string(got) != "# caf\xe9\n" || err != nil {
		t.Errorf("ReadPEM = %q, %v; want the comment", got, err)
	}
	if _, err := Read(path); !errors.Is(err, ErrEncoding) {
		t.Errorf("Read = %v, want ErrEncoding", err)
	}
}
