//go:build cgo

package memory

// blocksOnHeap is false because Pebble allocates with malloc if it can.
const blocksOnHeap = false
