package memory

// Sizes in MiB.
const (
	minCaches = 12
	// usualBlocks holds the indexes and filters of 20 million links, without which every lookup
	// is slow.
	usualBlocks = 64
	minLinks    = 32 // beside a block cache of a given size
)

// Plan divides a budget. All sizes are limits in MiB: memory is only taken when there is
// something to put in it.
type Plan struct {
	Total  int
	Blocks int // the store's block cache
	Links  int // the link cache
}

// Divide splits a node's memory budget between two caches. The link cache makes redirects fast. The store's block cache
// is needed to record the visits of links. The parameter "blocks" is the size of the block cache, or 0 to let Divide
// choose it.
//
// Divide first sets MinBudget (128 MiB) aside for everything but the caches. The caches get three quarters of the
// remainder, and the last quarter is room for garbage. Normally each cache gets half of the caches' memory. If that
// half is less than usualBlocks (64 MiB), the block cache gets 64 MiB or two thirds, whichever is less. For example, in
// MiB:
//
//	budget  block cache  link cache
//	3,072   1,104        1,104
//	768     240          240
//	192     32           16
//
// If the caller chooses the size of the block cache, the plan's Total may exceed the budget.
func Divide(budget, blocks int) Plan {
	caches := max((budget-MinBudget)*3/4, minCaches)
	if blocks == 0 {
		blocks = max(caches/2, min(caches*2/3, usualBlocks))
		return Plan{budget, blocks, caches - blocks}
	}
	// A block cache that is too small for the links drops blocks all the time, and they need as
	// much room again.
	return Plan{max(budget, MinBudget+2*blocks), blocks, max(caches-blocks, minLinks)}
}
