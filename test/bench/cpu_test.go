package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// children returns the ids of the processes' children.
func children(parents ...int) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range files {
		data, _ := os.ReadFile(file)                  // empty if the process has ended
		_, rest, _ := strings.Cut(string(data), ") ") // the name before it may contain spaces
		var pid, parent int
		fmt.Sscan(string(data), &pid)
		fmt.Sscan(rest, new(string), &parent)
		if slices.Contains(parents, parent) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// withChildren adds the children of the processes, such as PostgreSQL's backends.
func withChildren(pids []int) []int { return slices.Concat(pids, children(pids...)) }

// cpuMeter holds the CPU time that each of some processes had used at one moment.
type cpuMeter map[int]time.Duration

func startCPUMeter(pids ...int) cpuMeter {
	m := cpuMeter{}
	for _, pid := range pids {
		m[pid] = cpuTime(pid)
	}
	return m
}

// used returns the CPU time since then, without that of processes that have ended.
func (m cpuMeter) used() (total time.Duration) {
	for pid, before := range m {
		total += max(0, cpuTime(pid)-before)
	}
	return total
}

// serverMeter holds the CPU time that each of some servers had used at one moment. Unlike a
// cpuMeter, it includes their children, also those that start or end later.
type serverMeter map[int]time.Duration

func startServerMeter(pids ...int) serverMeter {
	m := serverMeter{}
	for _, pid := range pids {
		m[pid] = familyCPUTime(pid)
	}
	return m
}

// used returns the CPU time since then: of all servers, and of the one that has used the most.
func (m serverMeter) used() (total, busiest time.Duration) {
	for pid, before := range m {
		used := max(0, familyCPUTime(pid)-before)
		total += used
		busiest = max(busiest, used)
	}
	return total, busiest
}

// familyCPUTime returns the CPU time of a process with that of its children.
func familyCPUTime(pid int) time.Duration {
	for {
		reaped := reapedCPUTime(pid)
		total := reaped
		for _, member := range withChildren([]int{pid}) {
			total += cpuTime(member)
		}

		// A child that has ended meanwhile may be missing from the total.
		if reapedCPUTime(pid) == reaped {
			return total
		}
	}
}

// reapedCPUTime returns the CPU time of a process's children that have ended: cutime and cstime in
// proc_pid_stat(5).
func reapedCPUTime(pid int) time.Duration {
	const cutime, cstime = 16, 17 // the numbers of the fields; the first after the name is 3
	const tick = 10 * time.Millisecond

	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // empty if the process has ended
	_, rest, _ := strings.Cut(string(data), ") ")
	fields := strings.Fields(rest)
	if len(fields) <= cstime-3 {
		return 0
	}

	user, _ := strconv.Atoi(fields[cutime-3])
	system, _ := strconv.Atoi(fields[cstime-3])
	return time.Duration(user+system) * tick
}

// cpuTime reads a process's CPU clock, which unlike /proc is precise enough for an idle process.
func cpuTime(pid int) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(int32(^pid<<3|2), &t) // the id of clock_getcpuclockid(3); t stays 0 if the process has ended
	return time.Duration(t.Nano())
}

// settle waits until the processes have finished their background work, that is, until they use less than a
// tenth of a core. It waits for a minute at most.
func settle(pids ...int) {
	const pause = 200 * time.Millisecond
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		meter := startCPUMeter(pids...)
		time.Sleep(pause)
		if meter.used() < pause/10 {
			return
		}
	}
	fmt.Printf("the processes %v are still busy after a minute: the next figures may be too low\n", pids)
}
