//go:build !race

package check

const slowdown = 1
