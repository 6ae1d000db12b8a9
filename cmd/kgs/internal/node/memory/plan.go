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

// Divide splits a node's memory budget between two caches: the link cache, which makes redirects fast, and the
// store's block cache, which is needed to store their visits. If blocks is 0, Divide chooses both sizes.
//
// It first sets MinBudget (128 MiB) aside for everything but the caches. The caches get three quarters of the
// remainder, and the last quarter is room for garbage. Normally the two caches get equal shares. If that leaves the
// block cache below usualBlocks (64 MiB), the block cache grows toward that size, up to two thirds of the two caches'
// total. For example, in MiB:
//
//	budget  block cache  link cache
//	3,072   1,104        1,104
//	768     240          240
//	192     32           16
//
// If blocks is not 0, the block cache gets that size. The plan's Total may then exceed the budget.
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
