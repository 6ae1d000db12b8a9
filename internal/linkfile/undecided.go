package linkfile

// ColumnError says that the column with the URLs is not known. Options.Map can name one of Columns.
type ColumnError struct {
	Err     error
	Columns []Column // without examples
}

func (e *ColumnError) Error() string { return e.Err.Error() }
func (e *ColumnError) Unwrap() error { return e.Err }

// undecided adds the columns to an error, unless that is nil.
func (c *columns) undecided(err error) error {
	if err == nil {
		return nil
	}
	e := &ColumnError{Err: err}
	for i, field := range c.fields[:min(len(c.fields), maxTallies)] {
		column := Column{Name: c.label(i), Field: field, Use: Imported}
		if field == "" {
			column.Use = Ignored
		}
		e.Columns = append(e.Columns, column)
	}
	return e
}
