package main

import (
	"fmt"
	"io"
	"time"

	"github.com/schollz/progressbar/v3"
)

// progress is a progress bar on a terminal, and does nothing elsewhere.
type progress struct{ bar *progressbar.ProgressBar }

// newProgress returns a bar for the given total, which also shows the remaining time; -1 means an unknown
// total.
func newProgress(w io.Writer, bytes int64) progress {
	if !terminalOf(w).is {
		return progress{}
	}
	return progress{progressbar.NewOptions64(bytes,
		progressbar.OptionSetWriter(w),
		progressbar.OptionSetWidth(30),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
		progressbar.OptionSetSpinnerChangeInterval(0), // otherwise a goroutine redraws the bar after clear
	)}
}

// at moves the bar and changes its text.
func (p progress) at(bytes int64, text string) {
	if p.bar == nil {
		return
	}
	p.bar.Describe(text)
	_ = p.bar.Set64(bytes) // errors of a progress bar do not matter
}

// clear removes the bar before other output. The next call of at shows it again.
func (p progress) clear() {
	if p.bar != nil {
		_ = p.bar.Clear() // errors of a progress bar do not matter
	}
}

// linkRate returns the text of a bar that counts links.
func linkRate(links int, since time.Time) string {
	return fmt.Sprintf("%d links, %.0f/s", links, float64(links)/time.Since(since).Seconds())
}
