package process

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
)

// recordedDisk is what a disk has of a file, and what only the page cache has.
type recordedDisk struct {
	synced   []byte
	unsynced []recordedWrite // in order
	syncs    int
}

// recordedWrite writes data, or without any, changes the size.
type recordedWrite struct {
	at   int
	data []byte
}

func readDisk(t *testing.T, path string) *recordedDisk {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return &recordedDisk{synced: data}
}

var (
	recordedLine = regexp.MustCompile(`^(\d+) +(?:<\.\.\. \w+ resumed>)?(.*)$`)
	recordedCall = regexp.MustCompile(`^(\w+)\(\d+(?:, (?:"([^"]*)"(\.*), \d+, )?(\d+))?\) += (-?\d+|\?)`)
)

// replay repeats the calls that strace has recorded. One that the end of the process has
// interrupted is a write that may have been done, or a sync that was not.
func (d *recordedDisk) replay(t *testing.T, record string) {
	t.Helper()
	begun := map[string]string{} // by thread
	for line := range strings.Lines(record) {
		at := recordedLine.FindStringSubmatch(strings.TrimSpace(line))
		if at == nil {
			t.Fatalf("strace says %.200q", line)
		}
		if strings.HasSuffix(at[2], "+++") || strings.Contains(at[2], "???") { // the thread has ended, perhaps before strace could see its call
			continue
		}
		thread, call := at[1], begun[at[1]]+at[2]
		delete(begun, thread)
		if first, unfinished := strings.CutSuffix(call, "<unfinished ...>"); unfinished {
			begun[thread] = strings.TrimSpace(first)
		} else if !strings.HasPrefix(call, "---") {
			d.do(t, call)
		}
	}
	for _, call := range begun {
		d.do(t, call+") = ?")
	}
}

func (d *recordedDisk) do(t *testing.T, call string) {
	t.Helper()
	part := recordedCall.FindStringSubmatch(call)
	if part == nil || part[3] != "" {
		t.Fatalf("strace says %.200q, and at the end %q", call, call[max(0, len(call)-100):])
	}
	isSync := strings.HasSuffix(part[1], "sync")
	if strings.HasPrefix(part[5], "-") || isSync && part[5] == "?" {
		return
	}
	var at int
	fmt.Sscan(part[4], &at) // there is none in a sync
	switch part[1] {
	case "fsync", "fdatasync":
		for _, w := range d.unsynced {
			d.synced = w.apply(d.synced)
		}
		d.unsynced = nil
		d.syncs++
	case "ftruncate":
		d.unsynced = append(d.unsynced, recordedWrite{at: at})
	case "pwrite64":
		data, err := hex.DecodeString(strings.ReplaceAll(part[2], `\x`, ""))
		if err != nil {
			t.Fatal(err)
		}
		d.unsynced = append(d.unsynced, recordedWrite{at, data})
	default:
		t.Fatalf("the log is written with %.200q", call)
	}
}

func (w recordedWrite) apply(file []byte) []byte {
	size := w.at + len(w.data)
	if w.data == nil && size < len(file) {
		return file[:size]
	}
	if size > len(file) {
		file = append(file, make([]byte, size-len(file))...)
	}
	copy(file[w.at:], w.data)
	return file
}

// afterPowerLoss is the file as the disk may have it: of what was not synced, each block is
// there or not.
func (d *recordedDisk) afterPowerLoss(random *rand.Rand) []byte {
	const block = 4096
	file := append([]byte(nil), d.synced...)
	for _, w := range d.unsynced {
		if w.data == nil {
			file = w.apply(file)
		}
		for at := 0; at < len(w.data); at += block {
			if random.IntN(2) == 0 {
				file = recordedWrite{w.at + at, w.data[at:min(at+block, len(w.data))]}.apply(file)
			}
		}
	}
	return file
}

// A thread that is killed as it enters a call leaves a call without a name, which other threads may interrupt.
func TestRecordedCallWithoutName(t *testing.T) {
	var d recordedDisk
	d.replay(t, `7 pwrite64(5, "\x61", 1, 0) = 1
7 fsync(5)                          = 0
7 ???( <unfinished ...>
8 +++ killed by SIGKILL +++
7 <... ??? resumed>)                = ?
7 +++ killed by SIGKILL +++
`)
	if string(d.synced) != "a" || len(d.unsynced) > 0 {
		t.Errorf(`got %+v, want synced = "a" and len(d.unsynced) = 0`, d)
	}
}
