//go:build !cgo

package memory

// blocksOnHeap is true because Pebble has no other allocator than Go's in a static binary.
const blocksOnHeap = true
