package metrics

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keyrequests"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
)

// described is the description and type of a metric.
type described struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

func describe(name string, kind prometheus.ValueType, help string, labels ...string) described {
	return described{prometheus.NewDesc("kgs_"+name, help, labels, nil), kind}
}

func (d described) send(ch chan<- prometheus.Metric, value float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(d.desc, d.kind, value, labels...)
}

func sendDescs(ch chan<- *prometheus.Desc, all ...described) {
	for _, d := range all {
		ch <- d.desc
	}
}

// keyspaceCollector exports the counts of each key space.
type keyspaceCollector struct {
	machine *fsm.Machine
	keys    *issuer.Issuer
	leading func() bool
	now     func() time.Time
}

var (
	keysSize     = describe("keys_size", prometheus.GaugeValue, "Keys of all lengths that the key space has reached.", "keyspace")
	keysIssued   = describe("keys_issued", prometheus.GaugeValue, "Keys that callers and links have received, and have not returned.", "keyspace")
	keysLeft     = describe("keys_left", prometheus.GaugeValue, "Keys that can still be issued without growing; an upper bound if the key space has blocked words.", "keyspace")
	keysBurned   = describe("keys_burned", prometheus.GaugeValue, "Keys that restores, recoveries and floors have skipped.", "keyspace")
	keysExcluded = describe("keys_excluded", prometheus.GaugeValue, "Excluded keys, without those that were issued, lost or burned.", "keyspace")
	keysBlocked  = describe("keys_blocked", prometheus.GaugeValue, "Keys that were skipped because they contain a blocked word.", "keyspace")
	keysAliases  = describe("keys_aliases", prometheus.GaugeValue, "Keys that links have claimed as aliases.", "keyspace")
	keysFree     = describe("keys_free_ratio", prometheus.GaugeValue, "kgs_keys_left divided by kgs_keys_size: at 0 the key space is exhausted.", "keyspace")
	exhaustion   = describe("keys_exhaustion_seconds", prometheus.GaugeValue, "Time until no key is left, at the average rate of up to a week; 0 if none is left, +Inf if more than 100 years.", "keyspace")

	keysReturned = describe("keys_returned", prometheus.GaugeValue, "Returned keys that wait until they can be issued again.", "keyspace")
	returnedWait = describe("keys_returned_wait_seconds", prometheus.GaugeValue, "Time until all returned keys can be issued again.", "keyspace")

	keysUnused   = describe("keys_unused", prometheus.GaugeValue, "Keys in unused_keys.", "keyspace")
	keysUsed     = describe("keys_used", prometheus.GaugeValue, "Keys in used_keys.", "keyspace")
	keysLost     = describe("keys_lost_total", prometheus.CounterValue, "Upper bound of the keys left in the buffers of leaders that did not hand over; the same on every node.", "keyspace")
	keysRegained = describe("keys_regained_total", prometheus.CounterValue, "Keys in kgs_keys_lost_total that were not lost: their leader was still running and returned them.", "keyspace")
	keysBuffered = describe("keys_buffered", prometheus.GaugeValue, "Keys in this leader's buffer.", "keyspace")
	bufferTarget = describe("buffer_target_keys", prometheus.GaugeValue, "Keys that the buffer aims to hold: some ten seconds of recent use.", "keyspace")
	bufferLeases = describe("buffer_leases_total", prometheus.CounterValue, "Leases with which this process filled its buffer.", "keyspace")
	handedOut    = describe("keys_handed_out_total", prometheus.CounterValue, "Keys that this process handed out from its buffer.", "keyspace")
	keyLength    = describe("keyspace_length", prometheus.GaugeValue, "Length of new keys, without prefix and check character.", "keyspace")
	keysGrow     = describe("keyspace_grows", prometheus.GaugeValue, "1 if the key space continues with longer keys when it runs out.", "keyspace")
	keysRetired  = describe("keyspace_retired", prometheus.GaugeValue, "1 if the key space is retired. It then lacks kgs_keys_free_ratio, kgs_keys_exhaustion_seconds and kgs_buffer_target_keys, so that no alert asks for more keys.", "keyspace")
	suspended    = describe("keyspace_suspended", prometheus.GaugeValue, "1 while the key space issues no keys after a disaster, until an admin supplies the keys in use.", "keyspace")

	codesIssued     = describe("codes_issued", prometheus.GaugeValue, "Codes that a redeemable key space has issued.", "keyspace")
	codesRedeemed   = describe("codes_redeemed", prometheus.GaugeValue, "Codes without a use left.", "keyspace")
	codesRevoked    = describe("codes_revoked", prometheus.GaugeValue, "Codes that were revoked.", "keyspace")
	redemptions     = describe("redemptions", prometheus.GaugeValue, "Redemptions that were not undone.", "keyspace")
	redemptionsLost = describe("redemptions_lost", prometheus.GaugeValue, "1 while the key space refuses to redeem, because a recovery, a restore or the rejoin of a node that has served apart may have lost redemptions.", "keyspace")
)

// Describe implements prometheus.Collector.
func (keyspaceCollector) Describe(ch chan<- *prometheus.Desc) {
	sendDescs(ch, keysSize, keysIssued, keysLeft, keysBurned, keysExcluded, keysBlocked, keysAliases, keysFree, exhaustion)
	sendDescs(ch, keysReturned, returnedWait)
	sendDescs(ch, keysUnused, keysUsed, keysLost, keysRegained, keysBuffered, bufferTarget, bufferLeases, handedOut, keyLength, keysGrow, keysRetired, suspended)
	sendDescs(ch, codesIssued, codesRedeemed, codesRevoked, redemptions, redemptionsLost)
}

// Collect implements prometheus.Collector.
func (c keyspaceCollector) Collect(ch chan<- prometheus.Metric) {
	leading := c.leading()
	buffers := map[string]keybuf.Stats{}
	for space, b := range c.keys.Buffers() {
		buffers[space] = b.Stats()
	}

	rows, err := c.machine.Keyspaces()
	if err != nil {
		return
	}

	for _, stats := range keyrequests.Usages(c.machine, rows, buffers, c.now()) {
		b := buffers[stats.Name]
		sendUsage(ch, stats)
		keysReturned.send(ch, float64(stats.Returned), stats.Name)
		returnedWait.send(ch, max(stats.Comeback.Last.Sub(c.now()), 0).Seconds(), stats.Name)
		keysUnused.send(ch, float64(stats.Unused), stats.Name)
		keysUsed.send(ch, float64(stats.Used), stats.Name)
		keysLost.send(ch, float64(stats.Lost+stats.Regained), stats.Name) // a counter never falls
		keysRegained.send(ch, float64(stats.Regained), stats.Name)
		keyLength.send(ch, float64(stats.Length), stats.Name)
		keysGrow.send(ch, oneIf(stats.Grows), stats.Name)
		keysRetired.send(ch, oneIf(stats.Retired), stats.Name)
		suspended.send(ch, oneIf(stats.Suspension != 0), stats.Name)
		if counts := stats.Codes.GetCounts(); stats.Codes != nil {
			codesIssued.send(ch, float64(counts.GetIssued()), stats.Name)
			codesRedeemed.send(ch, float64(counts.GetRedeemed()), stats.Name)
			codesRevoked.send(ch, float64(counts.GetRevoked()), stats.Name)
			redemptions.send(ch, float64(counts.GetRedemptions()), stats.Name)
			redemptionsLost.send(ch, oneIf(stats.Codes.RedemptionsLost), stats.Name)
		}

		// Followers export these too: a counter that fell to 0 would look like a restart.
		bufferLeases.send(ch, float64(b.Leases), stats.Name)
		handedOut.send(ch, float64(b.Total), stats.Name)
		if !leading || stats.Retired || stats.Suspension != 0 {
			keysBuffered.send(ch, 0, stats.Name)
			continue
		}

		keysBuffered.send(ch, float64(b.Available), stats.Name)
		bufferTarget.send(ch, float64(b.Target), stats.Name)
	}
}

// sendUsage sends what has become of the keys of a key space, and how long the rest will last.
func sendUsage(ch chan<- prometheus.Metric, stats keyrequests.KeyspaceStats) {
	keysSize.send(ch, float64(stats.Size), stats.Name)
	keysIssued.send(ch, float64(stats.Issued), stats.Name)
	keysLeft.send(ch, float64(stats.Left), stats.Name)
	keysBurned.send(ch, float64(stats.Burned), stats.Name)
	keysExcluded.send(ch, float64(stats.Excluded), stats.Name)
	keysBlocked.send(ch, float64(stats.BlockedKeys), stats.Name)
	keysAliases.send(ch, float64(stats.Aliases), stats.Name)

	// Alerts watch these two, and a retired key space cannot run out.
	if stats.Retired {
		return
	}
	keysFree.send(ch, float64(stats.Left)/float64(stats.Size), stats.Name)
	exhaustion.send(ch, secondsLeft(stats), stats.Name)
}

func secondsLeft(stats keyrequests.KeyspaceStats) float64 {
	switch {
	case stats.Left == 0:
		return 0
	case stats.Exhausted == 0:
		return math.Inf(1)
	default:
		return stats.Exhausted.Seconds()
	}
}

// storeCollector exports Pebble's statistics.
type storeCollector struct{ db *store.DB }

var (
	storeDisk    = describe("store_disk_bytes", prometheus.GaugeValue, "Size of the state's files.")
	storeTables  = describe("store_memtable_bytes", prometheus.GaugeValue, "Memory of the rows that are not flushed yet.")
	storeDebt    = describe("store_compaction_debt_bytes", prometheus.GaugeValue, "Bytes that compactions have yet to move.")
	storeReadAmp = describe("store_read_amplification", prometheus.GaugeValue, "Files and memtables that a lookup may have to read.")
	blockCache   = describe("block_cache_lookups_total", prometheus.CounterValue, "Lookups in the block cache of the state's files, by hit or miss.", "result")
)

// Describe implements prometheus.Collector.
func (storeCollector) Describe(ch chan<- *prometheus.Desc) {
	sendDescs(ch, storeDisk, storeTables, storeDebt, storeReadAmp, blockCache)
}

// Collect implements prometheus.Collector.
func (c storeCollector) Collect(ch chan<- prometheus.Metric) {
	s, err := c.db.Stats()
	if err != nil {
		return
	}
	storeDisk.send(ch, float64(s.DiskBytes))
	storeTables.send(ch, float64(s.MemtableBytes))
	storeDebt.send(ch, float64(s.CompactionDebt))
	storeReadAmp.send(ch, float64(s.ReadAmplification))
	blockCache.send(ch, float64(s.BlockHits), "hit")
	blockCache.send(ch, float64(s.BlockMisses), "miss")
}

// peerCollector exports the number of failed calls to each peer.
type peerCollector struct{ client *rpc.Client }

var rpcFailures = describe("rpc_failures_total", prometheus.CounterValue, "Calls, other than raft's own, that the node at the address did not answer.", "peer")

// Describe implements prometheus.Collector.
func (peerCollector) Describe(ch chan<- *prometheus.Desc) { sendDescs(ch, rpcFailures) }

// Collect implements prometheus.Collector.
func (c peerCollector) Collect(ch chan<- prometheus.Metric) {
	byAddr := map[string]uint64{}
	for target, failures := range c.client.Failures() {
		_, addr := mux.Split(target)
		byAddr[addr] += failures
	}
	for addr, failures := range byAddr {
		rpcFailures.send(ch, float64(failures), addr)
	}
}
