package dev

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"strings"
	"time"
)

const (
	logPoll      = 300 * time.Millisecond
	logLastLines = 8
	logLastBytes = 16 << 10
)

// logTail reads a node's log from the start of its current process.
type logTail struct {
	path string
	from int64
}

// follow calls emit for each line that reports an error, until ended is closed.
func (l *logTail) follow(ended <-chan struct{}, emit func(line string)) {
	file, err := os.Open(l.path)
	if err != nil {
		return // only means that errors are not shown
	}
	defer file.Close()

	if _, err := file.Seek(l.from, io.SeekStart); err != nil {
		return
	}

	reader, line := bufio.NewReader(file), []byte(nil)
	ticks := time.Tick(logPoll)
	for over := false; ; {
		for {
			more, err := reader.ReadSlice('\n')
			line = append(line, more[:min(len(more), logLastBytes)]...)
			if err == bufio.ErrBufferFull {
				continue
			}
			if err != nil { // the end for now, perhaps in the middle of a line
				break
			}
			if reportsError(line) {
				emit(string(bytes.TrimSpace(line)))
			}
			line = line[:0]
		}

		if over {
			return
		}

		select {
		case <-ticks:
		case <-ended:
			over = true
		}
	}
}

// reportsError recognizes both formats of hclog.
func reportsError(line []byte) bool {
	return bytes.Contains(line, []byte("[ERROR]")) || bytes.Contains(line, []byte(`"@level":"error"`))
}

// last returns the last lines of the log.
func (l *logTail) last() []string {
	file, err := os.Open(l.path)
	if err != nil {
		return nil
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return nil
	}

	from := max(l.from, info.Size()-logLastBytes)
	data, err := io.ReadAll(io.NewSectionReader(file, from, logLastBytes))
	if err != nil {
		return nil
	}

	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	if lines[0] == "" {
		return nil
	}
	return lines[max(0, len(lines)-logLastLines):]
}
