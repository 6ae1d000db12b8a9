package linkfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

const (
	bufferSize  = MaxLine + 2
	sampleLines = 1000 // inspected to detect the format, if they fit into the buffer
	headSize    = 4096 // bytes inspected to detect the file type; those of an archive contain file names
	maxGzip     = 3    // layers of compression; a download can add one
)

// Decode returns the text of a file in UTF-8, without a byte-order mark. It decompresses gzip.
func Decode(r io.Reader) (*bufio.Reader, error) {
	raw := bufio.NewReaderSize(r, bufferSize)
	start, _ := raw.Peek(headSize)
	for layers := 0; bytes.HasPrefix(start, []byte("\x1f\x8b")); layers++ {
		if layers == maxGzip {
			return nil, fmt.Errorf("the file is compressed more than %d times: decompress it with gunzip", maxGzip)
		}
		unpacked, err := gzip.NewReader(raw)
		if err != nil {
			return nil, err
		}
		raw = bufio.NewReaderSize(unpacked, bufferSize)
		start, _ = raw.Peek(headSize)
	}

	if name := binaryFormat(start); name != "" {
		if strings.HasPrefix(name, "compressed") || strings.HasSuffix(name, "archive") {
			return nil, fmt.Errorf("the file is %s: unpack it first", name)
		}
		return nil, fmt.Errorf("the file is %s: save it as CSV or as text", name)
	}

	text := bufio.NewReaderSize(textfile.UTF8(raw), bufferSize)
	start = sample(text)
	if bytes.IndexByte(start, '\n') < 0 && bytes.IndexByte(start, '\r') >= 0 {
		text = bufio.NewReaderSize(&crReader{text}, bufferSize)
		start = sample(text)
	}
	return text, checkUTF8(bufio.NewReader(bytes.NewReader(start)))
}

// sample returns the start of r, up to sampleLines lines, without consuming it. The result does
// not depend on how many bytes each read returns.
func sample(r *bufio.Reader) []byte {
	for n, lines := 1, 0; ; n++ {
		start, err := r.Peek(n)
		if err == nil && start[n-1] == '\n' {
			lines++
		}
		if err != nil || lines == sampleLines || n == bufferSize {
			return start
		}
	}
}

// crReader replaces \r with \n: files from old Macs end lines with \r.
type crReader struct{ r io.Reader }

func (c *crReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	return copy(p, bytes.ReplaceAll(p[:n], []byte("\r"), []byte("\n"))), err
}

// rightPerWrong is the minimum number of valid characters for each invalid one in a UTF-8 text.
// ASCII characters do not count.
const rightPerWrong = 10

// checkUTF8 refuses a text in a legacy code page, because the bytes do not tell which one it
// is. In a UTF-8 text with a few invalid characters, only the affected rows are refused. It
// leaves read errors to Next.
func checkUTF8(text *bufio.Reader) error {
	if isRejects(sample(text)) {
		return nil
	}

	right, wrong, line := 0, 0, 1 // line stops at the first invalid character
	for r, size, err := text.ReadRune(); err == nil; r, size, err = text.ReadRune() {
		switch {
		case size > 1:
			right++
		case r == '\n' && wrong == 0:
			line++
		case r == utf8.RuneError:
			text.UnreadRune()
			if rest, _ := text.Peek(utf8.UTFMax); utf8.FullRune(rest) {
				wrong++
			} else { // a sample may end within a character
				size = len(rest)
			}
			text.Discard(size)
		}
	}

	if wrong*rightPerWrong <= right {
		return nil
	}
	return fmt.Errorf("line %d is not valid UTF-8: save the file as UTF-8, which spreadsheets call CSV UTF-8", line)
}

// isRejects reports whether the file contains rejected rows. Some may have been rejected for
// invalid characters.
func isRejects(start []byte) bool {
	return bytes.HasPrefix(start, []byte(reasonColumn)) || bytes.HasPrefix(start, []byte(`{"`+reasonColumn))
}

// CheckEncoding reads a whole file. It returns an error if the file has a wrong encoding that
// Open cannot detect from its start.
func CheckEncoding(r io.Reader) error {
	raw := bufio.NewReaderSize(r, bufferSize)
	if isWorkbook(raw) {
		return nil
	}
	text, err := Decode(raw)
	if err != nil {
		return err
	}
	return checkUTF8(text)
}

// bzip2Start includes the start of the first block, because a key can begin with BZh.
var bzip2Start = regexp.MustCompile(`^BZh[1-9]1AY&SY`)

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

	if bzip2Start.Match(start) {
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
	bookmarks = regexp.MustCompile(`(?i)^<!DOCTYPE NETSCAPE-Bookmark-file`)
	html      = regexp.MustCompile(`(?i)^<(!DOCTYPE html|!--|(html|head|body|table|div|ul|ol|p|a)\b)`)
	xml       = regexp.MustCompile(`^<(\?xml|[a-z]+>)`)
	sqlDump   = regexp.MustCompile("(?im)^(-- .*dump|/\\*!|(insert into|(create|drop) table( if( not)? exists)?) [\\w.`\"[\\]]+ *(\\(|;|values)|set sql_mode|pragma foreign_keys)")
)

// textFormat names a text format that cannot be a list of links, or returns "".
func textFormat(start []byte) string {
	switch {
	case bookmarks.Match(start):
		return "a file of browser bookmarks (HTML)"
	case html.Match(start):
		return "an HTML page"
	case xml.Match(start):
		return "XML"
	case sqlDump.Match(start):
		return "an SQL dump"
	}
	return ""
}
