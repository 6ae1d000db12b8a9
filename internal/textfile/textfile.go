// Package textfile decodes text as editors and shells save it: with a byte-order mark, in
// UTF-16 or UTF-32, and with the line ends of any system. Every text file that kgs reads passes
// through it.
//
// It also escapes the cells of the CSV files that kgs writes, so that spreadsheets do not
// evaluate or split them.
package textfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// ByteOrderMark at the start of a file tells Excel that it is in UTF-8.
const ByteOrderMark = "\ufeff"

// UTF8 returns the text of r in UTF-8, without a byte-order mark. It keeps the line ends. If r
// is neither UTF-16 nor UTF-32, the result is r itself.
func UTF8(r *bufio.Reader) io.Reader {
	start, _ := r.Peek(4) // the next read returns the error again
	if wide := wideEncoding(start); wide != nil {
		return wide.NewDecoder().Reader(r)
	}
	if bytes.HasPrefix(start, []byte(ByteOrderMark)) {
		r.Discard(len(ByteOrderMark))
	}
	return r
}

// wideEncoding recognizes UTF-16 and UTF-32 in the first four bytes of a file: by a byte-order
// mark, or by the zero bytes of ASCII characters. It returns nil for other encodings.
func wideEncoding(start []byte) encoding.Encoding {
	shape := bytes.Clone(start)
	for i, b := range shape {
		shape[i] = 'x'
		if b == 0 {
			shape[i] = '0'
		}
	}

	starts := func(prefix string) bool { return bytes.HasPrefix(start, []byte(prefix)) }
	switch shape := string(shape); {
	case starts("\xff\xfe\x00\x00"):
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case starts("\x00\x00\xfe\xff"):
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case starts("\xff\xfe"), shape == "x0x0", shape == "x0":
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case starts("\xfe\xff"), shape == "0x0x", shape == "0x":
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	}

	return nil
}

// Decode returns a whole file in UTF-8, without byte-order marks and with \n at the end of each
// line. It keeps the bytes of a legacy code page, which do no harm in a comment; Check finds
// them.
func Decode(data []byte) []byte {
	text, _ := io.ReadAll(UTF8(bufio.NewReader(bytes.NewReader(data)))) // decoders replace what is invalid
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}

	decoded := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		// Concatenated files, such as a chain of certificates, have a byte-order mark at the start of each
		// part.
		line, ended := bytes.CutSuffix(bytes.TrimPrefix(line, []byte(ByteOrderMark)), []byte("\n"))
		decoded = append(decoded, bytes.TrimRight(line, "\r")...)
		if ended {
			decoded = append(decoded, '\n')
		}
	}
	return decoded
}

// MaxSize limits a file of settings, certificates or words, so that a wrong path cannot exhaust
// the memory. A bundle of all public CAs has about 250 kB.
const MaxSize = 4 << 20

// Read returns the decoded content of a file of at most MaxSize bytes.
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	data, err := ReadAtMost(file, path, MaxSize)
	return Decode(data), err
}

// ReadAtMost is io.ReadAll with a limit in bytes. The path is only for the error.
func ReadAtMost(r io.Reader, path string, most int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, most+1))
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%s has more than %d bytes, so it is not the right file", path, most)
	}
	return data, err
}

// Check refuses a decoded text that is binary or in a legacy code page, because the bytes do
// not tell which one it is.
func Check(text []byte) error {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return fmt.Errorf("line %d is not UTF-8: save the file in this encoding", number)
		}
	}
	return nil
}
