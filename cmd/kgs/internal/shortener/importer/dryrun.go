package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// previewRows is how many links --dry-run shows.
const previewRows = 10

// preview is the output of --dry-run.
type preview struct {
	Format  string          `json:"format"`
	Columns []previewColumn `json:"columns"`
	First   []previewRow    `json:"first"`
	Links   int             `json:"links"`
	Refused int             `json:"refused"`
	Notes   []string        `json:"notes"`
}

type previewColumn struct {
	Name    string       `json:"name"`
	Field   string       `json:"field,omitempty"`
	Use     linkfile.Use `json:"use"`
	Example string       `json:"example,omitempty"`
}

type previewRow struct {
	Line int            `json:"line"`
	Link client.NewLink `json:"link"`
}

// dryRun reads the whole file, and shows what an import would do. It reports refused rows as
// the import does.
func dryRun(ctx context.Context, s *remote.Session, source *linkfile.File, predict *predictor, r *reporter) error {
	p := preview{Columns: []previewColumn{}, First: []previewRow{}}
	for {
		row, err := source.Next()
		if err == io.EOF {
			break
		}

		fault := predict.fault(row)
		err = errors.Join(err, context.Cause(ctx))
		if err == nil && fault != nil {
			r.reportRefusal(row, fault)
			err = r.writeErr
		}
		if err != nil {
			return cli.Local(err)
		}
		if fault == nil {
			p.add(row)
		}
	}

	p.Format, p.Refused, p.Notes = source.Format(), r.refused, append([]string{}, source.Notes()...)
	for _, c := range source.Columns() {
		p.Columns = append(p.Columns, previewColumn(c))
	}

	if err := s.Out.Print(p, p.show); err != nil {
		return err
	}

	printNotes(s, p.Notes)
	r.printReserved()
	fmt.Fprintf(s.Stderr, "dry run, nothing was created: would import %d, refuse %d; the cluster may refuse more, such as aliases in use\n", p.Links, p.Refused)
	if p.Refused > 0 {
		return fmt.Errorf("%s would be refused", display.Plural(p.Refused, "row"))
	}
	return nil
}

func (p *preview) add(row linkfile.Row) {
	p.Links++
	if len(p.First) == previewRows {
		return
	}
	for _, secret := range []*string{&row.Link.Password, &row.Link.PasswordHash} {
		if *secret != "" {
			*secret = "(hidden)"
		}
	}
	p.First = append(p.First, previewRow{row.Line, row.Link})
}

func (p preview) show(t *display.Table) {
	t.Line("format: %s", p.Format)
	if len(p.Columns) > 0 {
		t.Line("")
		showColumns(t, p.Columns)
	}
	if len(p.First) > 0 {
		t.Line("")
	}

	for _, row := range p.First {
		var link strings.Builder
		cli.WriteJSON(&link, row.Link) // a Builder returns no errors
		t.Line("line %d: %s", row.Line, display.Printable(strings.TrimSpace(link.String())))
	}
}

func showColumns(t *display.Table, columns []previewColumn) {
	t.Head("COLUMN", "FIELD", "USE", "EXAMPLE")
	for _, c := range columns {
		t.Row(c.Name, c.Field, string(c.Use), display.Free(c.Example))
	}
}
