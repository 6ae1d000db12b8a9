package display

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
)

// Progress is a progress bar. It shows nothing outside a terminal, or if it is the zero value.
type Progress struct {
	mu  *sync.Mutex // an upload moves the bar on its own goroutine, and the library's Clear takes no lock
	bar *progressbar.ProgressBar
}

// NewProgress returns a bar for the given total, which also shows the remaining time; -1 means
// an unknown total.
func NewProgress(w io.Writer, total int64) Progress {
	if !IsTerminal(w) {
		return Progress{}
	}
	return Progress{new(sync.Mutex), progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(w),
		progressbar.OptionSetWidth(30),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
		progressbar.OptionSetSpinnerChangeInterval(0), // otherwise a goroutine redraws the bar after clear
	)}
}

// Set moves the bar and changes its text.
func (p Progress) Set(position int64, text string) {
	if p.bar == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.bar.Describe(text)
	_ = p.bar.Set64(position) // errors of a progress bar do not matter
}

// Clear removes the bar before other output. The next call of Set shows it again.
func (p Progress) Clear() {
	if p.bar == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.bar.Clear() // errors of a progress bar do not matter
}

// LinkRate returns the text of a bar that counts links.
func LinkRate(links int, since time.Time) string {
	return fmt.Sprintf("%d links, %.0f/s", links, float64(links)/time.Since(since).Seconds())
}
