package httpapi

import "github.com/kgs-cluster/kgs/httpapi/internal/web/limits"

// How many expensive requests of each kind run at the same time; further ones wait.
// Config.MaxBatches is another.
const (
	maxReturns      = 4 // returns of many keys, each up to 16 MiB
	maxBulks        = 2 // steps of bulk actions
	maxFiles        = 2 // files of imports, each up to 32 MiB
	maxWalks        = 2 // Shlink's lists of many links, each up to 150 MB
	maxSnapshots    = 4 // backups and restores
	maxWebhookTests = 8 // test deliveries
)

// maxUnread limits the total size of batch responses that are still being sent. Below it, a
// batch releases its slot before the client has read the response.
const maxUnread = 128 << 20

// capacity is what the expensive requests of a server compete for.
type capacity struct {
	batches      *limits.Slots
	returns      *limits.Slots
	bulks        *limits.Slots
	files        *limits.Slots
	walks        *limits.Slots
	snapshots    *limits.Slots
	webhookTests *limits.Slots

	unread  *limits.Budget
	hashing *limits.Hashing
}

func newCapacity(maxBatches int) capacity {
	return capacity{
		batches:      limits.NewSlots(maxBatches, "batches"),
		returns:      limits.NewSlots(maxReturns, "returns of many keys"),
		bulks:        limits.NewSlots(maxBulks, "bulk actions"),
		files:        limits.NewSlots(maxFiles, "files to import"),
		walks:        limits.NewSlots(maxWalks, "requests that read many links; try another node"),
		snapshots:    limits.NewSlots(maxSnapshots, "backups or restores"),
		webhookTests: limits.NewSlots(maxWebhookTests, "test deliveries"),
		unread:       limits.NewBudget(maxUnread),
		hashing:      limits.NewHashing(),
	}
}
