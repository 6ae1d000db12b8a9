package bench

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// resident returns a field of a process's resident memory in MB.
func (g *growth) resident(pid int, field string) float64 {
	f, err := os.Open(fmt.Sprintf("/proc/%d/status", pid))
	g.must(err)
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if rest, ok := strings.CutPrefix(lines.Text(), field); ok {
			kb, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			g.must(err)
			return kb / 1024
		}
	}
	g.must(errors.New("no " + field))
	return 0
}

// bytes returns the size of a directory on disk. Its files may change during the call.
func (g *growth) bytes(dir string) int64 {
	total, err := sizeOf(dir)
	g.must(err)
	return total
}

func sizeOf(dir string) (total int64, err error) {
	sizes := map[uint64]int64{} // by inode, so that hard links count once
	err = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err == nil {
			sizes[info.Sys().(*syscall.Stat_t).Ino] = info.Size()
		}
		return nil
	})

	for _, size := range sizes {
		total += size
	}
	return total, err
}
