package linkfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx"
)

// MaxLine is the maximum size of a row in bytes. It is also the API's limit for a line of a batch.
const MaxLine = rowfile.MaxLine

// maxTitle is the API's limit for a title, in characters.
const maxTitle = 512

// reasonColumn is the column or member that contains the reason in a file of rejected rows.
const reasonColumn = "reason"

// Formats are the values of Options.Format.
var Formats = []string{"jsonl", "csv", "shlink", "yourls", "bitly", "urls"}

// Options tell Open what the caller knows about a file. With the zero value, Open detects
// everything.
type Options struct {
	Format    string // one of Formats; "": detect it
	KeepCodes bool   // use the short codes of other products as aliases

	KeepDomains bool   // use the domains of other products
	Domain      string // of rows that have none

	// DomainAt looks up a host, such as b.example, among the cluster's domains. It returns the domain's name, which may
	// be client.DefaultDomain, or "" if the cluster does not serve the host.
	//
	// DomainAt must be set if the import may change existing links, so that the reader can refuse a row that would
	// change the wrong link. For example, a row has the short URL https://b.example/sale, but the import applies to the
	// default domain. The row would change "sale" in the default domain, instead of "sale" at b.example.
	DomainAt func(host string) string

	// Restore says that the file is an export of this cluster's own links, which are to be restored. KeepCodes and
	// DomainAt must be set too, and each row must have a key. Each link returns to the domain in its row, even without
	// KeepDomains. Options.Domain applies only to rows that name no domain.
	Restore bool

	// Map and Ignore tell the reader what columns mean. Map maps the name of a column to one of Fields. Ignore lists
	// columns to skip entirely, so that their values never cause a row to be refused. Names are compared with
	// Column.Name regardless of case.
	//
	// Naming a column that the file lacks is an error. For a table, Open returns that error. For JSON, the last call of
	// Next does.
	Map    map[string]string
	Ignore []string

	// KeepHistory keeps creation dates, owners and visit totals, which needs the role editor.
	// Without it, a note says what is lost, and a visit limit shrinks by its used part.
	KeepHistory bool
	Owner       string // of all links, instead of the owners in the file; needs the role editor
	KeepAuthors bool   // with KeepHistory: keeps who created and changed the links, which only an admin may set

	Now time.Time // to tell the past from the future; default: the time of this machine

	// A workbook is refused with a *ChoiceError if it needs one of these options.
	Sheet      string // the name of the sheet to read, if several have links
	AnySheet   bool   // read one of them, preferably a visible one
	HiddenRows *bool  // whether to read the rows that are hidden or filtered out

	Workbook xlsx.Limits
}

// Row is one link to import, as read from a row of the file. A row of the file that has several short codes yields one
// Row for each code.
//
// If the row cannot become a link, Fault is the reason. Link is then empty, except that it may keep the domain, the key
// and the tags, because a restore selects its rows by these fields.
type Row struct {
	Line   int // the line on which it begins, from 1
	Link   client.NewLink
	Fault  error
	Source []byte // the row as in the file, in UTF-8, without its line ending
	// FaultIfNew is why the row must not create a link, although it may change one that exists.
	FaultIfNew error
	// Untold names the fields of a link about which the file says nothing, as the API spells them.
	// It is only set with Options.Restore.
	Untold []string
	// LastEdit is when the link had last been edited as the row was written: the zero time for
	// never, and nil if the row does not tell. It is only set with Options.DomainAt.
	LastEdit *time.Time
	// Version is that of the link when 'kgs links export --spreadsheet' wrote the row: -1 if unreadable, nil without Options.Restore.
	Version *int

	basis   *client.NewLink // see draft.basis; nil: the same as Link
	rest    []string        // see draft.rest
	targets targets         // see RulesOver
	further []place         // the short URLs of the row besides that of Link
}

// File is a file of links.
type File struct {
	source
	m      *mapping
	rows   int
	links  int          // rows without a fault
	hidden map[int]bool // the lines that must not be read unless Options.HiddenRows says so

	row        Row // the last one that was read
	successors successors
}

// ErrNoLinks means that the file has no rows.
var ErrNoLinks = errors.New("the file has no links")

// readRow is Next without regard to the rows that follow.
func (f *File) readRow() (row Row, err error) {
	m := f.m
	err = f.read()
	row = f.row
	if err == io.EOF && f.rows == 0 {
		return row, ErrNoLinks
	}
	if err == io.EOF {
		return row, cmp.Or(m.checkNames(), err)
	}

	f.rows++
	if err != nil || row.Fault != nil {
		return row, err
	}

	f.links++
	if !m.Restore { // see restoredDomain
		row.Link.Domain = cmp.Or(row.Link.Domain, m.Domain)
	}

	row.Link.Title = strings.Map(spaceForControl, row.Link.Title)
	if utf8.RuneCountInString(row.Link.Title) > maxTitle {
		row.Link.Title = string([]rune(row.Link.Title)[:maxTitle-1]) + "…"
		m.count(row.Line, fmt.Sprintf("the title is shortened to %d characters", maxTitle))
	}
	if !f.IsExport() && hasTemplate(row.Link) {
		m.count(row.Line, noteTemplate)
	}
	if m.Owner != "" {
		row.Link.History.Owner = &m.Owner
	}

	if len(row.Source) > MaxLine { // a JSON object; with ignored members, its link may still fit
		if line, _ := json.Marshal(row.Link); len(line) > MaxLine {
			row.Link, row.Fault = client.NewLink{}, errLongLink
		}
	}
	return row, nil
}

// read sets f.row to its next link, or else to the first link of the next record.
func (f *File) read() error {
	row := &f.row
	if row.Fault == nil && len(row.further) > 0 {
		row.Link.Domain = row.further[0].domain
		row.Link.Alias = row.further[0].alias
		row.Link.History.TotalVisits = 0
		row.further = row.further[1:]
		return nil
	}

	r := f.m.queue.next()
	for ; r.err == nil && f.hidden[r.line]; r = f.m.queue.next() {
		if f.m.HiddenRows == nil {
			return atLine(r.line, errHiddenRow)
		}
		f.m.count(r.line, "the row is hidden or filtered out, and so is not imported")
	}

	*row = Row{Line: r.line, Source: r.source, Fault: r.fault}
	if r.err == nil && r.fault == nil {
		f.convert(r, row)
	}

	f.m.sheet.check(f.m, row)
	return r.err
}

var errLongLink = fmt.Errorf("the link has more than %d bytes", MaxLine)

// Notes returns messages for the user: what Open has found out about the file, and what Next
// has changed or left out. It returns each message once.
func (f *File) Notes() []string {
	var texts []string
	for _, note := range f.NotesWithKinds() {
		texts = append(texts, note.String())
	}
	return texts
}

// DropsCodes reports whether a row so far has lost its short code: for lack of
// Options.KeepCodes, or because no column is known to have it.
func (f *File) DropsCodes() bool { return f.m.lostCodes }

var errNoCodes = advise(errors.New("no column is known to have short codes"),
	codesAdvice, Advice{When: "for new keys", Option: "keep_codes", IsOff: true})

// CheckCodes returns a *ColumnError if Options.KeepCodes is set, but the file's short codes seem to be in a column
// whose name kgs does not know. The import would then give the links new keys, and their old short URLs would not work.
// Call CheckCodes before you create a link.
//
// CheckCodes looks only at the rows that were read so far. It fails if they have no known column of short codes, but do
// have another column that could hold the codes. It does not fail if a known column exists but is empty: a script that
// writes the file every day may have no codes on some days.
func (f *File) CheckCodes() error {
	m := f.m
	if !m.KeepCodes || !m.guessed || m.anyCode || m.isRejects || f.links == 0 || len(m.tallies) < 2 {
		return nil
	}
	return &ColumnError{error: errNoCodes, Field: fieldCode, Columns: f.Columns()}
}

// IsGuessed reports whether the rows so far have columns whose meaning no known product
// defines. Then the user should see them before the import.
func (f *File) IsGuessed() bool { return f.m.guessed }

// IsExport reports whether the file is an export of kgs. For JSON it is known after the first row.
func (f *File) IsExport() bool { return f.m.last != nil && f.m.last.export }

// Format returns the product that wrote the file, or else csv, jsonl or urls. For JSON it is
// known after the first row.
func (f *File) Format() string {
	if _, isList := f.source.(urlList); isList {
		return "urls"
	}
	if f.m.last == nil {
		return "jsonl"
	}
	return f.m.last.format()
}

// Columns returns the columns in the order of the file, and what the rows so far have done with
// them. Any row of JSON can add members. A list of URLs has no columns.
func (f *File) Columns() (list []Column) {
	for _, t := range f.m.tallies {
		list = append(list, t.Column)
	}
	return list
}

// Open detects the format of a file. The result reads its links.
func Open(r io.Reader, o Options) (*File, error) {
	m, err := newMapping(o)
	if err != nil {
		return nil, err
	}

	raw := bufio.NewReaderSize(r, rowfile.BufferSize)
	if rowfile.IsWorkbook(raw) {
		return openWorkbook(raw, o)
	}
	if o.Sheet != "" {
		return nil, advise(errors.New("the file is no workbook"), Advice{Option: "sheet", Value: o.Sheet, IsOff: true})
	}

	text, err := rowfile.Decode(raw)
	if err != nil {
		return nil, err
	}
	return m.open(text)
}

// open reads a decoded text as JSON, as a table, or as a list.
func (m *mapping) open(text *bufio.Reader) (*File, error) {
	l := &rowfile.Lines{Text: text}
	start, err := l.SkipBlank()
	if err != nil {
		return nil, err
	}

	if name := rowfile.TextFormat(start); name != "" && m.Format == "" {
		return nil, fmt.Errorf("the file is %s: want a list of URLs, CSV or JSON", name)
	}

	m.prefixes.refused = bytes.Contains(start, []byte(slashReason))

	f := &File{m: m}
	if rowfile.IsJSON(start) {
		f.source = m.openJSON(l, start)
	} else if f.source, err = m.openText(l, start); err != nil {
		return nil, err
	}
	m.queue.source = f.source
	return f, nil
}
