package importer

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// wording is the part of a report that differs between an import and a restore.
type wording interface {
	// terms returns what the command calls a row, and what it does with one: "line" and "imported".
	terms() (noun, participle string)
	// place returns what follows the noun in a message about a row.
	place(row linkfile.Row) string
	// printLink reports a row that has its link now.
	printLink(r *reporter, row linkfile.Row, result rowResult) error
	printSummary(r *reporter)
	// refusalError returns the error of a run in which rows were refused.
	refusalError(r *reporter) error
}

// importWording names rows by their lines, and prints every link.
type importWording struct{ overwrite bool }

func (importWording) terms() (noun, participle string) { return "line", "imported" }

func (importWording) place(row linkfile.Row) string { return strconv.Itoa(row.Line) }

func (importWording) printLink(r *reporter, _ linkfile.Row, result rowResult) error {
	if r.json {
		return cli.WriteJSON(r.links, result.link)
	}
	return printKeyAndURL(r.links, result.link.Name(), result.link.URL)
}

func printKeyAndURL(w io.Writer, name, url string) error {
	_, err := io.WriteString(w, name+"\t"+url+"\n")
	return err
}

func (w importWording) printSummary(r *reporter) {
	r.printReserved()

	took := time.Since(r.began)
	fmt.Fprintf(r.notes, "imported %d, refused %d, %.1f s, %.0f links/s\n",
		r.imported, r.refused, took.Seconds(), float64(r.imported)/took.Seconds())

	if r.existed > 0 {
		fmt.Fprintf(r.notes, "%d of them existed before, from an earlier import; --anew creates new links for rows without a key\n", r.existed)
	}
	if r.mayBeOwn > 0 {
		fmt.Fprintf(r.notes, "%d of them were in a repeated request, so it is unknown whether this run or an earlier one has created them\n", r.mayBeOwn)
	}
	if r.overwritten > 0 {
		fmt.Fprintf(r.notes, "%d of them existed with other values, and now have those of the file\n", r.overwritten)
		r.changes.print(r.notes, inSummary)
	}
	if w.overwrite && r.newKeys.count > 0 {
		fmt.Fprintf(r.notes, "%d of them got new keys: --overwrite only finds a link by the key in its row\n", r.newKeys.count)
	}
}

func (importWording) refusalError(r *reporter) error {
	if r.rejects != nil {
		return fmt.Errorf("%s: correct %s and import that file", r.refusedRows(), r.rejects.path)
	}
	return fmt.Errorf("%s; with --rejects FILE, such rows are written to a file that you can correct and import", r.refusedRows())
}

// restoreWording names rows by their keys, and prints only the links that change.
type restoreWording struct{ dryRun bool }

func (w restoreWording) terms() (noun, participle string) {
	if w.dryRun {
		return "link", "checked"
	}
	return "link", "restored"
}

func (restoreWording) place(row linkfile.Row) string { return display.Printable(nameOf(row)) }

// changedLink is a line of a restore's output in JSON.
type changedLink struct {
	Key    string `json:"key"`
	Domain string `json:"domain,omitempty"`
	URL    string `json:"url"`
	// Overwritten has the fields that differed. It is empty if the link did not exist.
	Overwritten []string `json:"overwritten,omitempty"`
}

func (restoreWording) printLink(r *reporter, row linkfile.Row, result rowResult) error {
	want := row.Link
	switch {
	case result.existed:
		return nil
	case r.json:
		return cli.WriteJSON(r.links, changedLink{want.Alias, want.Domain, want.URL, result.overwritten})
	}
	return printKeyAndURL(r.links, client.Link{Domain: want.Domain, Key: want.Alias}.Name(), want.URL)
}

func (w restoreWording) printSummary(r *reporter) {
	when := inSummary
	format := "restored %d, overwrote %d, unchanged %d, differing %d, refused %d\n"
	if w.dryRun {
		when = inDryRun
		format = "dry run, nothing was changed: would restore %d, overwrite %d; unchanged %d, differing %d, refused %d\n"
	}

	r.changes.print(r.notes, when)
	restored := r.imported - r.overwritten - r.existed
	fmt.Fprintf(r.notes, format, restored, r.overwritten, r.existed, r.differing, r.refused-r.differing)
}

func (restoreWording) refusalError(r *reporter) error {
	var parts []string
	if refused := r.refused - r.differing; refused > 0 {
		parts = append(parts, display.Plural(refused, "link")+" cannot be restored")
	}

	differs := "the file differs from " + display.Plural(r.differing, "link") + ", which this command leaves alone"
	switch {
	case r.newer > 0:
		parts = append(parts, differs, "it has later changes than the cluster: if you have restored a backup to undo them, leave it at that; "+
			"to take a change over, overwrite only that link, by its key")
	case r.differing > 0:
		parts = append(parts, differs, "if the file is from before the mistake, --overwrite puts its fields back")
	}
	return errors.New(strings.Join(parts, "; "))
}
