//go:build race

package check

// slowdown is how many times longer a test may take under the race detector.
const slowdown = 4
