package display

import (
	"bytes"
	"fmt"
	"io"
	"strings"
)

const (
	openScreen  = "\x1b[?1049h\x1b[?25l" // alternate screen, hidden cursor
	closeScreen = "\x1b[?25h\x1b[?1049l"
	toTop       = "\x1b[H"
	clearLine   = "\x1b[K"
	clearBelow  = "\x1b[J"
)

// ClearLine empties the current line if w is a terminal.
func ClearLine(w io.Writer) {
	if IsTerminal(w) {
		fmt.Fprint(w, "\r"+clearLine)
	}
}

// Screen redraws a whole terminal. It uses the alternate screen, so the terminal keeps its
// previous content.
type Screen struct {
	w    io.Writer
	open bool
}

// NewScreen returns a screen for the terminal w. It writes nothing before the first Draw.
func NewScreen(w io.Writer) *Screen { return &Screen{w: w} }

// Draw replaces the content of the screen with as much of a table as fits.
func (s *Screen) Draw(fill func(*Table)) error {
	to := TerminalOf(s.w) // the size may have changed
	var text bytes.Buffer
	t := &Table{w: &text, to: to}
	fill(t)
	t.Flush()
	lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	if to.height > 0 && len(lines) > to.height {
		lines = lines[:to.height]
	}

	frame := toTop + strings.Join(lines, clearLine+"\r\n") + clearLine + clearBelow
	if !s.open {
		s.open = true
		frame = openScreen + frame
	}

	_, err := io.WriteString(s.w, frame)
	return err
}

// Close restores the previous content and prints a last table below it. Without a Draw, it does
// nothing.
func (s *Screen) Close(fill func(*Table)) {
	if !s.open {
		return
	}
	fmt.Fprint(s.w, closeScreen)
	t := NewTable(s.w)
	fill(t)
	t.Flush()
}
