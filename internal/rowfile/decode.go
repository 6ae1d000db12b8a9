package rowfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

// The start of a file, from which readers learn its layout, ends at either limit.
const (
	BufferSize  = MaxLine + len("\r\n")
	SampleLines = 1000
)

const (
	headSize = 4096 // bytes that tell the type of a file; those of an archive contain file names
	maxGzip  = 3    // layers of compression; a download can add one
)

// IsGzip reports whether a file that starts with these bytes is compressed with gzip.
func IsGzip(start []byte) bool { return bytes.HasPrefix(start, []byte("\x1f\x8b")) }

// Gunzip returns the content of a file, which may be compressed with gzip.
func Gunzip(r io.Reader) (*bufio.Reader, error) {
	for layers := 0; ; layers++ {
		content := bufio.NewReaderSize(r, BufferSize)
		if start, _ := content.Peek(2); !IsGzip(start) { // the next read returns the error again
			return content, nil
		}
		if layers == maxGzip {
			return nil, fmt.Errorf("the file is compressed more than %d times: decompress it with gunzip", maxGzip)
		}

		unpacked, err := gzip.NewReader(content)
		if err != nil {
			return nil, fmt.Errorf("the compressed file is cut off or damaged: %w", err)
		}
		r = unpacked
	}
}

// Decode returns the text of a file in UTF-8, with lines that end with \n or \r\n. It decompresses gzip, and
// refuses a binary file with an error that names the file's type. Decode checks the encoding only at the
// start of the file (see SampleLines). If invalid text comes later, reading from the result returns the error.
func Decode(r io.Reader) (*bufio.Reader, error) {
	raw, err := Gunzip(r)
	if err != nil {
		return nil, err
	}

	head, _ := raw.Peek(headSize)
	if name := binaryFormat(head); strings.HasPrefix(name, "compressed") || strings.HasSuffix(name, "archive") {
		return nil, fmt.Errorf("the file is %s: unpack it first", name)
	} else if name != "" {
		return nil, fmt.Errorf("the file is %s: save it as CSV or as text", name)
	}

	text := bufio.NewReaderSize(textfile.NewReader(raw), BufferSize)
	start, err := sample(text)
	if err != nil && err != io.EOF {
		return nil, err
	}
	if textfile.EndsLinesWithCR(start) {
		text = bufio.NewReaderSize(textfile.WithLF(text), BufferSize)
	}
	return text, nil
}

// sample returns the start of r, up to SampleLines lines, without consuming it. The result does
// not depend on how many bytes each read returns.
func sample(r *bufio.Reader) ([]byte, error) {
	for n, lines := 1, 0; ; n++ {
		start, err := r.Peek(n)
		if err == nil && start[n-1] == '\n' {
			lines++
		}
		if err != nil || lines == SampleLines || n == BufferSize {
			return start, err
		}
	}
}
