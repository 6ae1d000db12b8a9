package httpapi

import (
	"runtime/debug"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/metrics"
	"github.com/kgs-cluster/kgs/internal/cores"
)

// How many requests run at the same time, of the kinds that more cores would not speed up. They
// wait for the log, the disk or another server.
const (
	maxReturns      = 4   // returns of many keys, each up to 16 MiB
	maxBulks        = 2   // steps of bulk actions
	maxSnapshots    = 4   // backups and restores
	maxWebhookTests = 8   // test deliveries
	maxSignIns      = 32  // requests to the identity provider
	maxStatuses     = 128 // polls of all members, each of which may wait for one that hangs
)

// maxBytesSending limits the total size of the responses that are being sent without a slot.
const maxBytesSending = 128 << 20

// maxBytesWaiting limits the total size of the bodies that are received ahead of their slot. One
// client's half holds about fifty full batches of ordinary links.
const maxBytesWaiting = 128 << 20

// maxBytesInStreams limits the memory that open HTTP/2 requests may use on the routes that need no token, such as
// redirects. It allows about 2,500 concurrent redirects, because that many can arrive from a proxy at once after the
// node has stalled. Error responses that clients have not read yet have a separate limit of the same size.
const maxBytesInStreams = 96 << 20

// memoryPerCore is about the most that requests of one kind need in the slots of one core.
const memoryPerCore = 160 << 20

// capacity is what the expensive requests of a server compete for. Each kind has slots of its own,
// so that a crowd of one kind does not keep out the others.
type capacity struct {
	qrCodes      *limits.Slots
	lists        *limits.Slots // that search, which can take seconds
	catalogs     *limits.Slots // lists that read little more than they return
	shlinkLists  *limits.Slots // each up to 150 MB
	reports      *limits.Slots
	rankings     *limits.Slots
	scrapes      *limits.Slots
	keyRequests  *limits.Slots
	keyspaces    *limits.Slots
	files        *limits.Slots // each up to 32 MiB
	batches      *limits.Slots // each up to 16 MiB
	returns      *limits.Slots
	bulks        *limits.Slots
	snapshots    *limits.Slots
	webhookTests *limits.Slots
	statuses     *limits.Slots
	signIns      *limits.Slots

	bytesSending *limits.Budget       // see maxBytesSending
	bytesWaiting *limits.SharedBudget // see maxBytesWaiting
	hashing      *limits.Hashing      // limits the hashing of link passwords

	byKind metrics.Slots
}

// newCapacity returns the limits of a new server. Each kind of expensive request gets a number of slots, which is how
// many such requests may run at once.
//
//   - Most kinds get two slots per core. One client may take at most half of the slots, which is then one per core. So
//     a single client, such as a proxy for all users, can still keep every core busy.
//   - Some kinds get four slots per core, because their requests may wait for the leader while they hold a slot.
//   - Kinds that need much memory get one slot per core.
func newCapacity(cores, maxBatches int) capacity {
	hashing := limits.NewHashing()
	byKind := metrics.Slots{"passwords": hashing.Slots(), "password_batches": hashing.Batches()}

	// kind names the requests in metrics, and what in the error for a client that gets no slot.
	slots := func(kind string, n int, what string) *limits.Slots {
		byKind[kind] = limits.NewSlots(n, what)
		return byKind[kind]
	}

	return capacity{
		qrCodes:      slots("qr_codes", 4*cores, "QR codes"),
		lists:        slots("lists", 2*cores, "searches"),
		catalogs:     slots("catalogs", 2*cores, "pages of lists"),
		shlinkLists:  slots("shlink_lists", cores, "lists in Shlink's API"),
		reports:      slots("reports", 2*cores, "reports of visits"),
		rankings:     slots("rankings", 2*cores, "lists of visited links"),
		scrapes:      slots("scrapes", 2*cores, "requests for metrics"),
		keyRequests:  slots("takes", 4*cores, "takes of many keys"),
		keyspaces:    slots("keyspaces", 4*cores, "new key spaces or exclusions"),
		files:        slots("files", cores, "files to import"),
		batches:      slots("batches", maxBatches, "batches"),
		returns:      slots("returns", maxReturns, "returns of many keys"),
		bulks:        slots("bulk_actions", maxBulks, "bulk actions"),
		snapshots:    slots("backups", maxSnapshots, "backups or restores"),
		webhookTests: slots("webhook_tests", maxWebhookTests, "test deliveries"),
		statuses:     slots("status", maxStatuses, "requests for the status"),
		signIns:      slots("sign_ins", maxSignIns, "sign-ins"),

		bytesSending: limits.NewBudget(maxBytesSending),
		bytesWaiting: limits.NewSharedBudget(maxBytesWaiting),
		hashing:      hashing,
		byKind:       byKind,
	}
}

// usableCores returns the number of cores for which this process has slots.
func usableCores() int {
	memoryLimit := debug.SetMemoryLimit(-1) // a negative value only reads it
	return coresWithin(cores.Usable(), memoryLimit)
}

// coresWithin returns how many of the cores the memory suffices for, because a small container may
// see all cores of a large host. The result is at least 2, so that no client gets all slots.
func coresWithin(cores int, memoryLimit int64) int {
	affordable := min(int64(cores), memoryLimit/memoryPerCore)
	return max(int(affordable), 2)
}
