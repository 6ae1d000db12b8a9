package rowfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// maxGridLine is the maximum size of a line of a Grid, whose other cells may be long.
const maxGridLine = 1 << 20

// Grid reads the lines of a list or table whose column names are unknown. It returns whole lines, which the caller
// splits into cells with a Shape.
//
// Grid is for callers that must not miss any value. By itself, it skips only blank lines and the
// decoration that database shells print around rows, such as "----+----" or "(3 rows)".
type Grid struct {
	Ahead []GridLine // read, but not returned yet; the caller may remove lines
	Empty int        // the rows so far that have separators or quotes, but no value

	records Records
	mayBe   func(cell string) bool // a value that the caller looks for; such a line is no frame
	isSure  func(cell string) bool // such a value shows that its line is a row

	header FirstHeader
	shape  Shape
	top    map[string]bool // the title and the header, which joined exports repeat
}

// GridLine is a line, or the lines of a row with a line break in a cell.
type GridLine struct {
	Number int
	Text   string // without its end

	isUnderlined bool // by a rule; only known in Grid.Ahead
}

// OpenGrid reads the start of a file into Ahead.
func OpenGrid(r io.Reader, mayBe, isSure func(cell string) bool) (*Grid, error) {
	text, err := Text(r)
	if err != nil {
		return nil, err
	}

	// Exports that somebody has joined can have line ends of several kinds.
	g := &Grid{mayBe: mayBe, isSure: isSure, top: map[string]bool{}}
	g.records.Lines = &Lines{Text: bufio.NewReaderSize(textfile.WithLF(text), maxGridLine)}
	return g, g.ReadAhead(SampleLines, maxGridLine)
}

// ReadAhead adds to Ahead until it has a number of lines, or has got a number of bytes more.
func (g *Grid) ReadAhead(maxLines, maxBytes int) error {
	for size := 0; len(g.Ahead) < maxLines && size < maxBytes; {
		next, err := g.scan()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}

		g.Ahead = append(g.Ahead, next)
		size += len(next.Text)
	}
	return nil
}

// SkipHeader removes the title and the header from Ahead, and returns their lines. No line with data is among them.
// main is the index of the column with the values. Unless namesMain finds the name of that column in a line, nothing
// but the first line that could be a row shows where the header ends. SkipHeader then returns that line as bound.
func (g *Grid) SkipHeader(v Vocabulary, s Shape, main int, namesMain func(GridLine) bool) (top []GridLine, bound GridLine) {
	var lines []*Header
	for _, line := range g.Ahead[:min(len(g.Ahead), HeaderRows)] {
		isBelowData := len(lines) > 0 && lines[len(lines)-1].isData // v.IsData may take a request
		lines = append(lines, &Header{Text: []byte(line.Text), isData: isBelowData || v.IsData([]byte(line.Text))})
	}
	above, first := v.aboveRows(lines, true)
	top = g.Ahead[:len(above)]

	switch named := slices.IndexFunc(top, namesMain); {
	case named >= 0:
		top = top[:named+1]
	case first == nil: // the words are rather values of another kind
		top = top[:min(len(top), 1)]
	default:
		bound = g.Ahead[len(top)]
	}

	// Cells that do not fit the columns are a title only above a header. Otherwise they are a row whose value has moved.
	g.shape, g.header = s, FirstHeader{Vocabulary: v, Main: main}
	count := 0
	for i, line := range top {
		if _, fits := s.Cell(line, main); fits || !s.HasSeveralValues(line) {
			count = i + 1
		}
		if len(g.header.Names) < 2 || count == i+1 {
			g.header.Names = s.namesIn(line)
		}
	}

	top, g.Ahead = top[:count], g.Ahead[count:]
	for _, line := range top {
		g.top[line.Text] = true
	}
	return top, bound
}

// IsHeader reports whether a later line repeats the title or the header. A line with data must repeat them exactly.
// IsHeader fails for a header with other columns.
func (g *Grid) IsHeader(line GridLine, hasData bool) (bool, error) {
	if g.top[line.Text] || hasData {
		return g.top[line.Text], nil
	}

	isSame, err := g.header.IsRepeatedBy(line.Number, []byte(line.Text), g.shape.namesIn(line))
	_, fits := g.shape.Cell(line, g.header.Main)
	return isSame && fits, err // a misfit may be a row
}

// Next returns the next line, or io.EOF.
func (g *Grid) Next() (GridLine, error) {
	if len(g.Ahead) == 0 {
		return g.scan()
	}

	next := g.Ahead[0]
	g.Ahead = g.Ahead[1:]
	return next, nil
}

func (g *Grid) scan() (GridLine, error) {
	for {
		first := g.records.Peek(0)
		switch {
		case first.Err == ErrLongLine:
			return GridLine{}, fmt.Errorf("line %d has more than %d bytes: write one value per line", first.Number, maxGridLine)
		case first.Err != nil:
			return GridLine{}, first.Err
		}

		record, count := g.join(first.Text)
		g.records.Consume(count)
		line := GridLine{Number: first.Number, Text: strings.TrimSuffix(string(record), "\n")}

		switch value := line.Value(); {
		case value == "" && line.Text != "":
			g.Empty++
		case value == "":
		case !isFrame(value) || g.mayBe(value): // a value may consist of hyphens, like a rule
			return line, nil
		case len(g.Ahead) > 0 && !strings.ContainsFunc(value, unicode.IsLetter):
			g.Ahead[len(g.Ahead)-1].isUnderlined = true
		}
	}
}

// join returns the row that starts with the next line, and its number of lines. It joins the lines of a quoted
// cell only if they make a row of CSV without any fault, because a stray quote must not hide the rows that follow.
func (g *Grid) join(first []byte) (record []byte, count int) {
	if bytes.Count(first, []byte(`"`))%2 == 0 {
		return first, 1
	}

	for _, comma := range []byte(",;\t") {
		d := Dialect{Comma: comma}
		joined, lines := g.records.PeekRecord(&d)
		if cells, err := d.strict(joined); err == nil && len(cells) > 1 && !g.areRows(string(joined), string(rune(comma))) {
			return joined, lines
		}
	}
	return first, 1
}

// areRows reports whether the lines of a record are rows of a program that quotes no cell, such as mysql --batch.
// That is so if a later line continues a column of wanted values, from the first line or from the line above it.
// Lines with a ditto mark beside other cells are rows anyway, because their values may be damaged.
func (g *Grid) areRows(record, comma string) bool {
	firstLine, rest, _ := strings.Cut(record, "\n")
	first := strings.Split(firstLine, comma)
	above := first
	for line := range strings.Lines(rest) {
		cells := strings.Split(line, comma)
		if isDittoRow(firstLine) && isDittoRow(line) || g.continuesColumn(first, cells) || len(cells) > 1 && g.continuesColumn(above, cells) {
			return true
		}
		above = cells
	}
	return false
}

// ditto matches a cell that is a single quote.
var ditto = lazy.Regexp(`(^|[,;\t])"([,;\t]|\s*$)`)

func isDittoRow(line string) bool {
	return ditto().MatchString(line) && LooseCells([]byte(line)) != nil
}

// continuesColumn reports whether two lines are equally wide, and the lower one has a wanted value below another
// wanted value, or below a NULL.
func (g *Grid) continuesColumn(above, below []string) bool {
	if len(above) != len(below) {
		return false
	}
	for i, cell := range below {
		upper := unwrap(above[i])
		if g.isSure(unwrap(cell)) && (g.isSure(upper) || upper == "NULL" || upper == `\N`) {
			return true
		}
	}
	return false
}

// footerEnd matches what follows the number of rows. It is strict, because a row can start like a footer.
const footerEnd = `(, \d+ warnings?)?( in [\d.,]+ ?m?s)?( \([\d., a-z]+\))?\.?`

// frame matches the lines that programs print around rows.
var frame = lazy.Regexp(`^(` + strings.Join([]string{
	`[-+=|:,;\s\x{2500}-\x{257f}]+`,             // rules
	`\(\d+ \pL[\pL ]*\)`,                        // psql and sqlcmd, in any language: (3 rows)
	`\d+ rows? (selected|returned)` + footerEnd, // sqlplus
	`(\d+ rows? in|Empty) set` + footerEnd,      // mysql
	`\pL+ ?: \d+[.,]\d{3} ms( \([\d:., d]+\))?`, // psql's \timing, in any language
	`Timing is (on|off)\.`,
	`sep=.?`,  // tells Excel the separator
	"```\\w*", // Markdown
}, "|") + `)$`)

// isFrame spares a line with only a word the regular expression.
func isFrame(value string) bool {
	return (!isAlphanumeric(value[0]) || strings.ContainsAny(value, " =")) && frame().MatchString(value)
}
