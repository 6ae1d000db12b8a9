package imports

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/internal/linkfile"
)

// summary is what is known of a file after its last row.
type summary struct {
	Format  string       `json:"format"`
	Columns []columnJSON `json:"columns"`
	Fields  []fieldJSON  `json:"fields"`
	Notes   []string     `json:"notes"`

	rows int
}

type columnJSON struct {
	Name    string       `json:"name"`
	Field   string       `json:"field,omitempty"`
	Use     linkfile.Use `json:"use"`
	Example string       `json:"example,omitempty"`
}

type fieldJSON struct {
	Name    string `json:"name"`
	Meaning string `json:"meaning"`
}

// survey reads the whole file, and refuses it if it is damaged or exceeds a limit.
func (u *upload) survey(ctx context.Context) (*summary, error) {
	if err := linkfile.CheckEncoding(readerOf(ctx, u.file)); err != nil {
		return nil, refusal(ctx, "", err)
	}
	f, err := u.open(ctx)
	if err != nil {
		return nil, refusal(ctx, "", err)
	}
	s := &summary{Columns: []columnJSON{}, Notes: []string{}}
	size, after := 0, 0
	err = eachRow(ctx, f, func(i int, row linkfile.Row) error {
		s.rows, size, after = i+1, size+len(row.Source), row.Line
		switch {
		case s.rows > maxRows:
			return errRows
		case size > maxText:
			return errText
		}
		return nil
	})
	switch {
	case err != nil && after > 0:
		return nil, refusal(ctx, fmt.Sprintf("after line %d: ", after), err)
	case err != nil:
		return nil, refusal(ctx, "", err)
	}
	s.Format, s.Notes = f.Format(), append(s.Notes, f.Notes()...)
	for _, column := range f.Columns() {
		s.Columns = append(s.Columns, columnJSON(column))
	}
	for _, field := range linkfile.Fields {
		s.Fields = append(s.Fields, fieldJSON{field.Name, field.Meaning})
	}
	return s, nil
}
