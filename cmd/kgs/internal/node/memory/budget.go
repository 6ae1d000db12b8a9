// Package memory decides how much memory a node may use. It divides this budget among the node's caches, and
// configures the garbage collector to stay within the budget.
package memory

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Sizes in MiB.
const (
	// MinBudget is the smallest budget. It is what a node needs besides its caches.
	MinBudget = 128
	// usualBudget is what a node gets even on a small machine, if that has it.
	usualBudget = 256
	maxSize     = 1 << 20
)

// Budget is the memory that a process may use.
type Budget struct {
	MiB    int
	Source string // where the figure comes from, for the log
}

// Detect returns the budget of a process that was not given one. The error says why the
// cgroup's limit could not be read; the budget is usable anyway.
func Detect() (Budget, error) {
	machine, _ := memlimit.FromSystem() // 0 if it is unknown
	limit, err := memlimit.FromCgroup()
	if errors.Is(err, memlimit.ErrNoLimit) ||
		errors.Is(err, memlimit.ErrNoCgroup) ||
		errors.Is(err, memlimit.ErrCgroupsNotSupported) {
		err = nil
	}

	b := share(toMiB(machine), toMiB(limit))
	if os.Getenv("GOMEMLIMIT") != "" { // larger caches would keep the collector running all the time
		if runtime := toMiB(uint64(debug.SetMemoryLimit(-1))); runtime < b.MiB {
			b = Budget{runtime, "GOMEMLIMIT"}
		}
	}

	b.MiB = min(max(b.MiB, MinBudget), maxSize)
	return b, err
}

func toMiB(bytes uint64) int { return int(min(bytes>>20, math.MaxInt32)) }

// share returns how much memory a node may use, given the machine's memory and the limit of the node's cgroup. Pass 0
// for a value that is unknown.
//
// Under a cgroup limit, the node gets three quarters of the limit, which leaves room for the program's code and the
// page cache. But a very high limit is usually shared by many programs. So the result is capped at half of the
// machine's memory, or at usualBudget (256 MiB) if that is larger.
//
// Without a limit, the node gets a quarter of the machine's memory. On a small machine it gets more: usualBudget, or
// three quarters of the memory if that is less. For example, the node gets 1 GiB of 4 GiB, and 256 MiB of 512 MiB.
func share(machine, limit int) Budget {
	switch {
	case limit > 0 && (limit < machine || machine == 0):
		return Budget{min(limit*3/4, max(machine/2, usualBudget)), "cgroup"}
	case machine > 0:
		return Budget{min(machine*3/4, max(machine/4, usualBudget)), "machine"}
	}
	return Budget{usualBudget, "default"}
}

// CheckBudget returns an error unless mib is a budget or 0. name is its setting.
func CheckBudget(name string, mib int) error { return checkSize(name, mib, MinBudget) }

// CheckBlocks is CheckBudget for the size of the block cache.
func CheckBlocks(name string, mib int) error { return checkSize(name, mib, usualBlocks) }

func checkSize(name string, mib, least int) error {
	if mib != 0 && (mib < least || mib > maxSize) {
		return fmt.Errorf("%s %d: want %d to %d, or 0 to follow the available memory", name, mib, least, maxSize)
	}
	return nil
}
