package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// maxInvalidLines limits the invalid lines that 'kgs keys exclude' shows.
const maxInvalidLines = 10

// excludeReport prints the result of 'kgs keys exclude'. There may be millions of keys that kgs
// may have issued, so it prints them as they arrive, and the counts at the end.
type excludeReport struct {
	excludeCounts
	maybeIssued int

	session    *remote.Session
	out        *bufio.Writer
	csv        bool
	redeemable bool
}

// excludeCounts has the fields of client.Exclusion that fit into memory.
type excludeCounts struct {
	Keyspace        string        `json:"keyspace"`
	New             int           `json:"new"`
	Known           int           `json:"known"`
	Invalid         int           `json:"invalid"`
	InvalidExamples []invalidLine `json:"invalid_examples"`
}

type invalidLine struct {
	Line   int    `json:"line"`
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

func newExcludeReport(s *remote.Session, space client.Keyspace, csv bool) *excludeReport {
	return &excludeReport{
		excludeCounts: excludeCounts{Keyspace: space.Name, InvalidExamples: []invalidLine{}},
		session:       s,
		out:           bufio.NewWriter(s.Out.W),
		csv:           csv,
		redeemable:    space.Redeemable,
	}
}

// lines returns how many lines the report covers.
func (r *excludeReport) lines() int { return r.New + r.Known + r.Invalid }

// add adds the result of a batch. It fails if it cannot write the output.
func (r *excludeReport) add(b *excludeBatch) error {
	r.New += b.result.New
	r.Known += b.result.Known
	r.Invalid += b.result.Invalid + len(b.faulty)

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

	for _, key := range b.result.MaybeIssued {
		r.listKey(key)
	}
	return r.out.Flush()
}

// listKey adds a key to the list of those that kgs may have issued. Flush returns the errors of
// its writes.
func (r *excludeReport) listKey(key string) {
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
	default:
		fmt.Fprintln(r.out, display.Printable(key))
	}
}

func (r *excludeReport) startList() {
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
func (r *excludeReport) print(hints []string) error {
	if err := r.printCounts(); err != nil {
		return cli.Local(err)
	}

	r.warnOfInvalid(hints)
	if r.maybeIssued == 0 {
		return nil
	}
	if r.redeemable {
		fmt.Fprintf(r.session.Stderr, "warning: kgs may already have issued %d of these codes; they are now revoked\n", r.maybeIssued)
	} else {
		fmt.Fprintf(r.session.Stderr, "warning: kgs may already have issued %d of these keys; look for duplicates of them in your database\n", r.maybeIssued)
	}
	return nil
}

func (r *excludeReport) printCounts() error {
	isJSON := r.session.Out.JSON
	if r.maybeIssued == 0 && (isJSON || r.csv) {
		r.startList()
	}

	if isJSON {
		var counts bytes.Buffer
		if err := cli.WriteJSON(&counts, r.excludeCounts); err != nil {
			return err
		}
		r.out.WriteString("],")
		r.out.Write(counts.Bytes()[len("{"):]) // startList has opened the object
		return r.out.Flush()
	}

	table := display.NewTable(r.session.Out.W)
	if r.csv {
		table = display.NewTable(r.session.Stderr)
	} else if r.maybeIssued > 0 {
		table.Line("")
	}
	table.Row("keyspace", r.Keyspace)
	table.Row("new", r.New)
	table.Row("known", r.Known)
	table.Row("invalid", r.Invalid)
	table.Row("maybe issued", r.maybeIssued)
	return cmp.Or(r.out.Flush(), table.Flush())
}

// warnOfInvalid prints the first invalid lines, and the hints at their causes.
func (r *excludeReport) warnOfInvalid(hints []string) {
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
