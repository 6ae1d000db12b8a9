package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx"
)

const (
	zipMagic = "PK\x03\x04"
	oleMagic = "\xd0\xcf\x11\xe0" // of .xls, and of the container of an encrypted .xlsx
)

// IsWorkbook reports whether a file is in one of the containers that spreadsheets use.
func IsWorkbook(r *bufio.Reader) bool {
	start, _ := r.Peek(len(zipMagic))
	return string(start) == zipMagic || string(start) == oleMagic
}

// OpenWorkbook reads a whole file for which IsWorkbook holds, and returns its sheets that are not empty.
func OpenWorkbook(r *bufio.Reader, limits xlsx.Limits) ([]*xlsx.Sheet, error) {
	start, _ := r.Peek(headSize)
	name := binaryFormat(start)
	switch {
	case bytes.HasPrefix(start, []byte(oleMagic)):
		return nil, errors.New("the file is an Excel workbook (.xls), or is encrypted: save it as .xlsx without a password, or as CSV")
	case strings.Contains(name, ".ods"):
		return nil, fmt.Errorf("the file is %s: save it as .xlsx or as CSV", name)
	case strings.Contains(name, ".xlsx"): // so it seems from its start
		name = "a ZIP archive"
	}

	book, err := xlsx.Open(r, limits)
	if errors.Is(err, xlsx.ErrNotWorkbook) {
		return nil, fmt.Errorf("the file is %s: want .xlsx, CSV, JSON or a list", name)
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(book.Sheets, (*xlsx.Sheet).IsEmpty), nil
}

// Text is Decode for a file that may also be a workbook, whose sheet it returns as CSV. It refuses a
// workbook with several sheets of data, because it would leave out rows.
func Text(r io.Reader) (*bufio.Reader, error) {
	raw := bufio.NewReaderSize(r, BufferSize)
	if !IsWorkbook(raw) {
		return Decode(raw)
	}

	sheets, err := OpenWorkbook(raw, xlsx.Limits{})
	if err != nil {
		return nil, err
	}
	if len(sheets) != 1 {
		return nil, fmt.Errorf("the workbook has %d sheets with data: save one as CSV", len(sheets))
	}

	if err := sheets[0].Scan(func(xlsx.Row) {}); err != nil {
		return nil, err
	}
	return CSV(sheets[0], savedText), nil
}

// savedText returns the text of a cell. If that may be wrong, it has the form by which callers know such a
// cell in CSV: 1.23456789012345E+18 for a rounded number, and #N/A for a formula without a result.
func savedText(cell xlsx.Cell, _, _ int) string {
	text := cell.Text
	isLongNumber := cell.Converted && len(text) > xlsx.ExactDigits && strings.Trim(text, "0123456789") == ""

	switch {
	case cell.Uncomputed:
		return "#N/A"
	case isLongNumber && strings.Trim(text[xlsx.ExactDigits:], "0") == "":
		return fmt.Sprintf("%s.%sE+%d", text[:1], text[1:xlsx.ExactDigits], len(text)-1)
	}
	return text
}

// isRounded reports whether a cell has the form that savedText gives a rounded number.
func isRounded(cell string) bool { return strings.Index(cell, "E+") == xlsx.ExactDigits+len(".") }

// CSV returns a scanned sheet as the text that a spreadsheet would save, so that all rules for tables apply to it.
// Each row is in the line with its number. textOf returns the text for a cell; its column counts from Left.
func CSV(sheet *xlsx.Sheet, textOf func(cell xlsx.Cell, line, column int) string) *bufio.Reader {
	return bufio.NewReaderSize(&sheetCSV{Sheet: sheet, rows: sheet.Rows(), textOf: textOf}, BufferSize)
}

type sheetCSV struct {
	*xlsx.Sheet
	rows   *xlsx.Rows
	textOf func(cell xlsx.Cell, line, column int) string

	pending bytes.Buffer
	line    int // the last one that was written
}

func (s *sheetCSV) Read(p []byte) (int, error) {
	for s.pending.Len() == 0 {
		row, err := s.rows.Next()
		if err != nil {
			return 0, err
		}
		s.write(row)
	}
	return s.pending.Read(p)
}

// oneLine keeps the line breaks in a cell from counting as lines of the file.
var oneLine = strings.NewReplacer("\r\n", "\r", "\n", "\r")

func (s *sheetCSV) write(row xlsx.Row) {
	for s.line++; s.line < row.Number; s.line++ {
		s.pending.WriteByte('\n')
	}

	for i := range s.Right - s.Left {
		if i > 0 {
			s.pending.WriteByte(',')
		}
		if s.Left+i >= len(row.Cells) {
			continue
		}

		text := s.textOf(row.Cells[s.Left+i], s.line, i)
		if strings.ContainsAny(text, ",\"\r\n") || strings.HasPrefix(text, " ") {
			text = `"` + strings.ReplaceAll(oneLine.Replace(text), `"`, `""`) + `"`
		}
		s.pending.WriteString(text)
	}

	s.pending.WriteByte('\n')
}
