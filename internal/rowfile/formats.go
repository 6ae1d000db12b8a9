package rowfile

import (
	"bytes"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// bzip2Start includes the start of the first block, because a key can begin with BZh.
var bzip2Start = lazy.Regexp(`^BZh[1-9]1AY&SY`)

// binaryFormat names the type of a binary file, or returns "". The signatures are from
// https://en.wikipedia.org/wiki/List_of_file_signatures.
func binaryFormat(start []byte) string {
	for _, f := range []struct{ magic, name string }{
		{"\xd0\xcf\x11\xe0", "an Excel workbook (.xls)"},
		{"SQLite format 3\x00", "an SQLite database"},
		{"%PDF-", "a PDF document"},
		{"7z\xbc\xaf\x27\x1c", "a 7z archive"},
		{"Rar!", "a RAR archive"},
		{"\xfd7zXZ\x00", "compressed with xz"},
		{"\x28\xb5\x2f\xfd", "compressed with zstd"},
		{"{\\rtf", "an RTF document"},
		{"\x89PNG", "a picture"},
		{"\xff\xd8\xff", "a picture"},
	} {
		if bytes.HasPrefix(start, []byte(f.magic)) {
			return f.name
		}
	}

	if bzip2Start().Match(start) {
		return "compressed with bzip2"
	}
	if len(start) > 262 && string(start[257:262]) == "ustar" {
		return "a tar archive"
	}
	if !bytes.HasPrefix(start, []byte("PK\x03\x04")) {
		return ""
	}

	for _, f := range []struct{ part, name string }{
		{"opendocument.spreadsheet", "an OpenDocument spreadsheet (.ods)"},
		{"word/", "a Word document (.docx)"},
		{"xl/", "an Excel workbook (.xlsx)"},
		{"[Content_Types].xml", "an Excel workbook (.xlsx)"},
	} {
		if bytes.Contains(start, []byte(f.part)) {
			return f.name
		}
	}

	return "a ZIP archive"
}

var (
	bookmarks = lazy.Regexp(`(?i)^<!DOCTYPE NETSCAPE-Bookmark-file`)
	html      = lazy.Regexp(`(?i)^<(!DOCTYPE html|!--|(html|head|body|table|div|ul|ol|p|a)\b)`)
	xml       = lazy.Regexp(`^<(\?xml|[a-z]+>)`)
	sqlDump   = lazy.Regexp("(?im)^(-- .*dump|/\\*!|(insert into|(create|drop) table( if( not)? exists)?) [\\w.`\"[\\]]+ *(\\(|;|values)|set sql_mode|pragma foreign_keys)")
)

// TextFormat names the format of a text that has no rows, or returns "".
func TextFormat(start []byte) string {
	switch {
	case bookmarks().Match(start):
		return "a file of browser bookmarks (HTML)"
	case html().Match(start):
		return "an HTML page"
	case xml().Match(start):
		return "XML"
	case sqlDump().Match(start):
		return "an SQL dump"
	}
	return ""
}
