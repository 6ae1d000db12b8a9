package display_test

import (
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

func TestProgressDoesNotOverwriteAQuestion(t *testing.T) {
	s := clitest.NewTerminal(t, 100)
	bar := display.NewProgress(s.TTY, -1)
	bar.Set(1, "counting")
	bar.Clear()
	s.TTY.WriteString("[y/N] ")
	time.Sleep(300 * time.Millisecond) // by default, the library redraws every 100 ms
	if text := s.Close(); !strings.Contains(text, "counting") || !strings.HasSuffix(text, "[y/N] ") {
		t.Errorf(`got %q, want "counting" in it and the suffix "[y/N] "`, text)
	}
}
