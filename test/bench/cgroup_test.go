package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// cgroups limits the memory of processes, including their part of the page cache. Its groups lie below that of this
// process, so they can only tighten limits.
type cgroups struct{ dirs []string }

// newCgroups must be called before the processes start, because their groups can only be removed after they have ended.
func newCgroups(t *testing.T) *cgroups {
	c := &cgroups{}
	t.Cleanup(func() {
		for _, dir := range c.dirs {
			if err := os.Remove(dir); err != nil {
				t.Error(err)
			}
		}
	})
	return c
}

// limit moves a process into a group of its own. The memory that it already uses does not count.
func (c *cgroups) limit(pid, bytes int) error {
	parent, limitFile, err := ownCgroup()
	if err != nil {
		return err
	}
	dir := filepath.Join(parent, fmt.Sprint("kgs-bench-", pid))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	c.dirs = append(c.dirs, dir)
	if err := os.WriteFile(filepath.Join(dir, limitFile), []byte(strconv.Itoa(bytes)), 0); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0)
}

// ownCgroup returns the directory of this process's memory cgroup, and the name of the file for a limit.
func ownCgroup() (dir, limitFile string, err error) {
	list, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", "", err
	}
	for _, version := range []struct{ marker, mount, limitFile string }{
		{":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes"},
		{"0::", "/sys/fs/cgroup", "memory.max"},
	} {
		if _, rest, ok := strings.Cut(string(list), version.marker); ok {
			path, _, _ := strings.Cut(rest, "\n")
			return filepath.Join(version.mount, path), version.limitFile, nil
		}
	}
	return "", "", errors.New("this process has no memory cgroup")
}
