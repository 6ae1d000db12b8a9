// Package display formats output for people: tables, progress bars, times and counts. On a
// terminal it adds colors and fits the width. A file or a pipe gets plain, complete text.
package display

import (
	"io"
	"os"

	"golang.org/x/term"
)

// Terminal describes where output goes. The zero value is a file or a pipe, where nothing is
// shortened, colored or redrawn.
type Terminal struct {
	Width, height int // 0: unknown
	color         bool
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// TerminalOf returns the current properties of w.
func TerminalOf(w io.Writer) Terminal {
	if !IsTerminal(w) {
		return Terminal{}
	}
	t := Terminal{color: os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"} // https://no-color.org
	t.Width, t.height, _ = term.GetSize(int(w.(*os.File).Fd()))                      // 0 after an error
	return t
}

// Style is the appearance of a text: parameters of the terminal's SGR command.
type Style string

// The styles. Good, Warning and Bad are green, yellow and red.
const (
	plain   Style = ""
	Bold    Style = "1"
	Faint   Style = "2"
	Good    Style = "32"
	Warning Style = "33"
	Bad     Style = "31"
)

// Paint returns text in a style if the terminal has colors.
func (t Terminal) Paint(s Style, text string) string {
	if !t.color || s == plain || text == "" {
		return text
	}
	return "\x1b[" + string(s) + "m" + text + "\x1b[0m"
}
