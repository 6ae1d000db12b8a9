package untidy

import (
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
)

var encodings = map[string]encoding.Encoding{
	"UTF-8":                unicode.UTF8,
	"UTF-8 with a mark":    unicode.UTF8BOM,
	"UTF-16LE with a mark": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"UTF-16BE with a mark": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	"UTF-16LE":             unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	"Windows-1252":         charmap.Windows1252,
}

// save returns the bytes of a file. Another program may have appended its last lines.
func (e *editor) save(lines []string) string {
	end := e.pick("line end", "\n", "\r\n")
	text := strings.Join(lines, end) + e.pick("end of the file", end, end, "")

	first := e.pick("encoding", "UTF-8", "UTF-8", "UTF-8 with a mark", "UTF-16LE with a mark", "UTF-16BE with a mark")
	if e.damages("re-encode") {
		first = e.pick("other encoding", "Windows-1252", "UTF-16LE")
		return encode(first, text)
	}
	if len(lines) == 1 || !e.damages("append") {
		return encode(first, text)
	}

	// The line end between the parts is in either encoding.
	kept := rapid.IntRange(1, len(lines)-1).Draw(e.t, "lines before the appended ones")
	cut := len(strings.Join(lines[:kept], end) + e.pick("end of those lines", end, ""))
	second := e.pick("appended encoding", "UTF-8", "Windows-1252", "UTF-16LE", "UTF-16LE with a mark")

	// A few bytes of ASCII without a line end are also a word in Chinese.
	if !strings.HasSuffix(text, end) {
		text += end
	}
	if strings.HasPrefix(first, "UTF-16BE") && strings.ContainsAny(text[cut:], "•“‘") { // these break up a run of ASCII
		return encode(first, text)
	}
	if strings.HasPrefix(first, "UTF-16BE") && len(text)-cut < 12 { // in this order, even with one
		return encode(first, text)
	}
	e.isUnreadable = strings.HasPrefix(first, "UTF-16") != strings.HasPrefix(second, "UTF-16")
	return encode(first, text[:cut]) + encode(second, text[cut:])
}

func encode(name, text string) string {
	if name == "Windows-1252" {
		text = strings.ReplaceAll(text, "\ufeff", "")
	}

	saved, err := encodings[name].NewEncoder().String(text)
	if err != nil {
		panic(err) // the tables have only characters of Windows-1252
	}
	return saved
}
