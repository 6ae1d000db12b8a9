package linkfile

import (
	"bytes"
	"regexp"
	"strings"
)

// A spreadsheet that expects semicolons opens a file with commas as one column. If any row has two
// more cells, it saves each line with ";;" at its end, as in "alias,url;;". That is padding.

const (
	notePadding     = "the header ends with %q, which is removed from the end of each row"
	notePaddingHost = "a comma or a semicolon directly after the host is removed"
)

// padding returns the separators of another kind than its own with which a header row ends. c may be nil.
func (c *candidate) padding(p preview) string {
	if c == nil {
		return ""
	}

	line := p.lines[c.last]
	others := strings.ReplaceAll(commas, string(c.comma), "")
	names := bytes.TrimRight(line, others)
	if len(bytes.Trim(names, blanks)) == 0 {
		return ""
	}
	return string(line[len(names):])
}

// quotedPadding returns the separators after a header row that is quoted as a single cell, as in
// "alias,url";; from a spreadsheet that quotes all text. A title such as "Links, May" is no header: it has
// only one known name, and a space after its comma.
func (m *mapping) quotedPadding(p preview, try string) string {
	for _, line := range p.lines[:min(len(p.lines), titleLines)] {
		cell := bytes.TrimRight(line, commas)
		c := m.candidateAt(preview{lines: [][]byte{cell}}, 0, try, nil)
		if c.known == 0 || !c.wrapped || c.hasURL {
			continue
		}

		if isTitle := c.known == 1 && bytes.Contains(cell, []byte{c.comma, ' '}); !isTitle {
			return string(line[len(cell):])
		}
	}
	return ""
}

// withoutPadding returns a line without the ending that it shares with padding, but with its line
// ending. A row that has a semicolon of its own lacks one in its padding.
func withoutPadding(line []byte, padding string) []byte {
	text := bytes.TrimRight(line, blanks)
	end := len(text)
	for at := len(padding) - 1; at >= 0 && end > 0 && text[end-1] == padding[at]; at-- {
		end--
	}

	if end == len(text) {
		return line
	}
	return append(text[:end:end], line[len(text):]...)
}

// withoutPadding returns the preview without the padding of its lines, and without the lines that
// have nothing else.
func (p preview) withoutPadding(padding string) (bare preview) {
	for i, line := range p.lines {
		if line = bytes.TrimRight(withoutPadding(line, padding), blanks); len(line) > 0 {
			bare.lines = append(bare.lines, line)
			bare.at = append(bare.at, p.at[i])
		}
	}
	return bare
}

// paddedHost matches a URL without a path that ends with separators, which no host or port has.
var paddedHost = regexp.MustCompile(`^((?i:https?)://[^/?#,;\s]+)[,;][,;\s]*$`)

// cutHostPadding removes the commas and semicolons after a URL that ends with its host.
func cutHostPadding(target string) (bare string, found bool) {
	if !strings.HasSuffix(target, ",") && !strings.HasSuffix(target, ";") {
		return target, false
	}
	if match := paddedHost.FindStringSubmatch(target); match != nil {
		return match[1], true
	}
	return target, false
}

// withoutHostPadding is cutHostPadding for a cell with a target. JSON has no padding, and an export of
// kgs must come back as it was.
func (d *draft) withoutHostPadding(cell string) string {
	if d.c.typed || d.c.export || d.m.Format == "urls" {
		return cell
	}

	bare, found := cutHostPadding(cell)
	if found {
		d.addNote(notePaddingHost)
	}
	return bare
}
