package bench

import (
	"fmt"
	"io"
	"strings"
)

// Curve shows how figures change as something grows.
type Curve struct {
	What   string   `json:"what"`
	X      string   `json:"x"`     // the quantity that grows
	Steps  []string `json:"steps"` // its values
	Series []Series `json:"series"`
}

// Series is one line of a curve, with one value for each step.
type Series struct {
	Name   string    `json:"name"` // includes the unit
	Values []float64 `json:"values"`
}

// add appends a value to the series with this name, creating it if necessary.
func (c *Curve) add(name string, value float64) {
	for i := range c.Series {
		if c.Series[i].Name == name {
			c.Series[i].Values = append(c.Series[i].Values, value)
			return
		}
	}
	c.Series = append(c.Series, Series{name, []float64{value}})
}

// print writes the curve as a table in Markdown.
func (c *Curve) print(w io.Writer) {
	fmt.Fprintf(w, "\n%s\n\n", c.What)
	fmt.Fprintf(w, "| %s | %s |\n", c.X, strings.Join(c.Steps, " | "))
	fmt.Fprintf(w, "|---|%s\n", strings.Repeat("---|", len(c.Steps)))

	for _, s := range c.Series {
		fmt.Fprintf(w, "| %s |", s.Name)
		for _, value := range s.Values {
			fmt.Fprintf(w, " %s |", figure(value))
		}
		fmt.Fprintln(w)
	}
}
