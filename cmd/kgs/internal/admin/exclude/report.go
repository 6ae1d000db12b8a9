package exclude

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// Limits of what 'kgs keys exclude' shows.
const (
	maxInvalidLines = 10
	maxFirstKeys    = 5 // in a dry run
)

// report prints the result of 'kgs keys exclude'. There may be millions of keys that kgs
// may have issued, so it prints them as they arrive, and the counts at the end.
type report struct {
	counts
	maybeIssued int

	session    *remote.Session
	out        *bufio.Writer
	csv        bool
	redeemable bool
}

// counts is the result without the keys that kgs may have issued.
type counts struct {
	Keyspace        string        `json:"keyspace"`
	New             int           `json:"new"`
	Known           int           `json:"known"`
	Invalid         int           `json:"invalid"`
	InvalidExamples []invalidLine `json:"invalid_examples"`
	TooShort        int           `json:"too_short,omitempty"`
	Empty           int           `json:"empty,omitempty"`
	LeftAlone       []string      `json:"left_alone"`
	Revoked         int           `json:"revoked"`

	// Only a dry run has these.
	DryRun    bool     `json:"dry_run,omitempty"`
	Column    string   `json:"column,omitempty"`
	FirstKeys []string `json:"first_keys,omitempty"`
}

type invalidLine struct {
	Line   int    `json:"line"`
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

func newReport(s *remote.Session, space client.Keyspace, column string, o options) *report {
	start := counts{Keyspace: space.Name, InvalidExamples: []invalidLine{}, LeftAlone: []string{}}
	if o.request.DryRun {
		start.DryRun = true
		start.Column = column
	}

	return &report{
		counts:     start,
		session:    s,
		out:        bufio.NewWriter(s.Out.W),
		csv:        o.csv,
		redeemable: space.Redeemable,
	}
}

// lines returns how many lines the report covers.
func (r *report) lines() int { return r.New + r.Known + r.TooShort + r.Invalid }

// add adds the result of a batch. It fails if it cannot write the output.
func (r *report) add(b *batch) error {
	r.New += b.result.New
	r.Known += b.result.Known
	r.TooShort += b.tooShort
	r.Empty = b.empty
	r.Invalid += b.result.Invalid + len(b.faulty)
	r.LeftAlone = append(r.LeftAlone, b.result.LeftAlone...)
	r.Revoked += b.result.Revoked
	r.addInvalidExamples(b)

	if r.DryRun {
		missing := maxFirstKeys - len(r.FirstKeys)
		r.FirstKeys = append(r.FirstKeys, b.keys[:min(len(b.keys), missing)]...)
	}

	// Both lists are in the order of the file.
	leftAlone := b.result.LeftAlone
	for _, key := range b.result.MaybeIssued {
		isLeftAlone := len(leftAlone) > 0 && leftAlone[0] == key
		if isLeftAlone {
			leftAlone = leftAlone[1:]
		}
		r.listKey(key, isLeftAlone)
	}
	return r.out.Flush()
}

func (r *report) addInvalidExamples(b *batch) {
	examples := r.InvalidExamples
	for _, entry := range b.faulty[:min(len(b.faulty), maxInvalidLines)] {
		examples = append(examples, invalidLine{entry.Line, entry.Text, entry.Fault})
	}
	for _, key := range b.result.InvalidExamples {
		if key.Index >= 0 && key.Index < len(b.lines) {
			examples = append(examples, invalidLine{b.lines[key.Index], key.Key, key.Reason})
		}
	}
	slices.SortFunc(examples, func(a, b invalidLine) int { return cmp.Compare(a.Line, b.Line) })
	r.InvalidExamples = examples[:min(len(examples), maxInvalidLines)]
}

// listKey adds a key to the list of those that kgs may have issued. Flush returns the errors of
// its writes.
func (r *report) listKey(key string, isLeftAlone bool) {
	if r.maybeIssued == 0 {
		r.startList()
	}
	r.maybeIssued++

	switch {
	case r.session.Out.JSON:
		if r.maybeIssued > 1 {
			r.out.WriteByte(',')
		}
		quoted, _ := json.Marshal(key) // cannot fail for a string
		r.out.Write(quoted)
	case r.csv:
		fmt.Fprintln(r.out, textfile.Inert(key))
	case isLeftAlone:
		fmt.Fprintln(r.out, display.Printable(key), " left alone")
	default:
		fmt.Fprintln(r.out, display.Printable(key))
	}
}

func (r *report) startList() {
	switch {
	case r.session.Out.JSON:
		r.out.WriteString(`{"maybe_issued":[`)
	case r.csv:
		r.out.WriteString("maybe_issued\n")
	default:
		r.out.WriteString("kgs may already have issued these keys:\n")
	}
}

// print ends the output, and then prints the warnings, where people see them last.
func (r *report) print(hints []string) error {
	if err := r.printCounts(); err != nil {
		return cli.Local(err)
	}

	r.warnOfInvalid(hints)
	r.warnOfIssued()
	if r.DryRun {
		fmt.Fprintln(r.session.Stderr, "note: this was a dry run; nothing was changed")
	} else {
		fmt.Fprintln(r.session.Stderr, "note: older backups lack these exclusions, so take a new one: 'kgs snapshot save FILE'")
	}
	return nil
}

// warnOfIssued says what has become of the keys that kgs may have issued, and what to do.
func (r *report) warnOfIssued() {
	stderr := r.session.Stderr
	switch {
	case len(r.LeftAlone) > 0:
		fmt.Fprintf(stderr, "warning: kgs has issued %d of these codes; they are left alone and stay valid, unless you add --revoke-issued\n", len(r.LeftAlone))
	case r.Revoked > 0 && r.DryRun:
		fmt.Fprintf(stderr, "warning: kgs has issued %d of these codes; they would be revoked for good\n", r.Revoked)
	case r.Revoked > 0:
		fmt.Fprintf(stderr, "warning: kgs has issued %d of these codes; they are now revoked\n", r.Revoked)
	case r.maybeIssued > 0 && r.redeemable:
		fmt.Fprintf(stderr, "warning: kgs may already have issued %d of these codes; they are not valid\n", r.maybeIssued)
	case r.maybeIssued > 0:
		fmt.Fprintf(stderr, "warning: kgs may already have issued %d of these keys; look for duplicates of them in your database\n", r.maybeIssued)
		fmt.Fprintln(stderr, "hint: a client's pool or a cut-off former leader that holds one can still hand it out; restart the programs that use pools")
	}
}

func (r *report) printCounts() error {
	isJSON := r.session.Out.JSON
	if r.maybeIssued == 0 && (isJSON || r.csv) {
		r.startList()
	}

	if isJSON {
		var rest bytes.Buffer
		if err := cli.WriteJSON(&rest, r.counts); err != nil {
			return err
		}
		r.out.WriteString("],")
		r.out.Write(rest.Bytes()[len("{"):]) // startList has opened the object
		return r.out.Flush()
	}

	table := display.NewTable(r.session.Out.W)
	if r.csv {
		table = display.NewTable(r.session.Stderr)
	} else if r.maybeIssued > 0 {
		table.Line("")
	}
	table.Row("keyspace", r.Keyspace)
	table.RowIf(r.DryRun, "column", r.Column)
	table.RowIf(r.DryRun, "first keys", strings.Join(r.FirstKeys, " "))
	table.Row("new", r.New)
	table.Row("known", r.Known)
	table.RowIf(r.TooShort > 0, "too short", r.TooShort)
	table.RowIf(r.Empty > 0, "empty", r.Empty)
	table.Row("invalid", r.Invalid)
	table.Row("maybe issued", r.maybeIssued)
	table.RowIf(len(r.LeftAlone) > 0, "left alone", len(r.LeftAlone))
	table.RowIf(r.Revoked > 0, "revoked", r.Revoked)
	return cmp.Or(r.out.Flush(), table.Flush())
}

// warnOfInvalid prints the first invalid lines, and the hints at their causes.
func (r *report) warnOfInvalid(hints []string) {
	stderr := r.session.Stderr
	if r.Invalid > 0 {
		fmt.Fprintf(stderr, "warning: not excluded: %s of %d; if one is a damaged key, kgs can still issue that key\n",
			display.Plural(r.Invalid, "invalid line"), r.lines())
	}
	for _, example := range r.InvalidExamples {
		fmt.Fprintf(stderr, "  line %d: %q: %s\n", example.Line, example.Key, display.Printable(example.Reason))
	}
	if more := r.Invalid - len(r.InvalidExamples); more > 0 {
		fmt.Fprintf(stderr, "  and %d more\n", more)
	}

	for _, hint := range hints {
		fmt.Fprintf(stderr, "hint: %s\n", hint)
	}
}
