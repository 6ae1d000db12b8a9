package httpapi

import "github.com/kgs-cluster/kgs/httpapi/internal/web/limits"

// How many expensive requests of each kind run at the same time; further ones wait.
// The limit for batches of links is Config.MaxBatches.
const (
	maxReturns      = 4 // returns of many keys, each up to 16 MiB
	maxBulks        = 2 // steps of bulk actions
	maxFiles        = 2 // files of imports, each up to 32 MiB
	maxWalks        = 2 // Shlink's lists of many links, each up to 150 MB
	maxSnapshots    = 4 // backups and restores
	maxWebhookTests = 8 // test deliveries
)

// maxBytesSending limits the total size of batch responses that are still being sent. Below it, a
// batch releases its slot before the client has read the response.
const maxBytesSending = 128 << 20

// capacity is what the expensive requests of a server compete for.
type capacity struct {
	batches      *limits.Slots
	returns      *limits.Slots
	bulks        *limits.Slots
	files        *limits.Slots
	walks        *limits.Slots
	snapshots    *limits.Slots
	webhookTests *limits.Slots

	bytesSending *limits.Budget  // see maxBytesSending
	hashing      *limits.Hashing // limits the hashing of link passwords
}

// newCapacity returns the limits of a new server. Each text names its kind of request in the error
// for a client that has found no free slot.
func newCapacity(maxBatches int) capacity {
	return capacity{
		batches:      limits.NewSlots(maxBatches, "batches"),
		returns:      limits.NewSlots(maxReturns, "returns of many keys"),
		bulks:        limits.NewSlots(maxBulks, "bulk actions"),
		files:        limits.NewSlots(maxFiles, "files to import"),
		walks:        limits.NewSlots(maxWalks, "requests that read many links; try another node"),
		snapshots:    limits.NewSlots(maxSnapshots, "backups or restores"),
		webhookTests: limits.NewSlots(maxWebhookTests, "test deliveries"),
		bytesSending: limits.NewBudget(maxBytesSending),
		hashing:      limits.NewHashing(),
	}
}
