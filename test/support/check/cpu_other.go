//go:build !unix

package check

import "time"

var started = time.Now()

// cpuTime assumes that this process has had one CPU to itself.
func cpuTime() time.Duration { return time.Since(started) }
