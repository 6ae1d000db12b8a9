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
	keysUnused   = describe("keys_unused", prometheus.GaugeValue, "Keys in unused_keys.", "keyspace")
	keysUsed     = describe("keys_used", prometheus.GaugeValue, "Keys in used_keys.", "keyspace")
	keysFree     = describe("keys_free_ratio", prometheus.GaugeValue, "Share of the key space that is not used: at 0 it is exhausted.", "keyspace")
	keysLost     = describe("keys_lost_total", prometheus.CounterValue, "Upper bound of the keys left in the buffers of leaders that did not hand over; the same on every node.", "keyspace")
	keysRegained = describe("keys_regained_total", prometheus.CounterValue, "Keys in kgs_keys_lost_total that were not lost: their leader was still running and returned them.", "keyspace")
	keysBuffered = describe("keys_buffered", prometheus.GaugeValue, "Keys in this leader's buffer.", "keyspace")
	bufferTarget = describe("buffer_target_keys", prometheus.GaugeValue, "Keys that the buffer aims to hold: some ten seconds of recent use.", "keyspace")
	bufferLeases = describe("buffer_leases_total", prometheus.CounterValue, "Leases with which this process filled its buffer.", "keyspace")
	handedOut    = describe("keys_handed_out_total", prometheus.CounterValue, "Keys that this process handed out from its buffer.", "keyspace")
	exhaustion   = describe("keys_exhaustion_seconds", prometheus.GaugeValue, "On the leader, time until the keys of the current length run out at the recent rate; +Inf if more than 100 years.", "keyspace")
	keyLength    = describe("keyspace_length", prometheus.GaugeValue, "Length of new keys, without prefix and check character.", "keyspace")
	keysGrow     = describe("keyspace_grows", prometheus.GaugeValue, "1 if the key space continues with longer keys when it runs out.", "keyspace")

	codesIssued     = describe("codes_issued", prometheus.GaugeValue, "Codes that a redeemable key space has issued.", "keyspace")
	codesRedeemed   = describe("codes_redeemed", prometheus.GaugeValue, "Codes without a use left.", "keyspace")
	codesRevoked    = describe("codes_revoked", prometheus.GaugeValue, "Codes that were revoked.", "keyspace")
	redemptions     = describe("redemptions", prometheus.GaugeValue, "Redemptions that were not undone.", "keyspace")
	redemptionsLost = describe("redemptions_lost", prometheus.GaugeValue, "1 while the key space refuses to redeem, because a recovery or a restore may have lost redemptions.", "keyspace")
)

// Describe implements prometheus.Collector.
func (keyspaceCollector) Describe(ch chan<- *prometheus.Desc) {
	sendDescs(ch, keysUnused, keysUsed, keysFree, keysLost, keysRegained, keysBuffered, bufferTarget, bufferLeases, handedOut, exhaustion, keyLength, keysGrow)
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
		keysUnused.send(ch, float64(stats.Unused), stats.Name)
		keysUsed.send(ch, float64(stats.Used), stats.Name)
		keysFree.send(ch, 1-float64(stats.Used)/float64(stats.Size), stats.Name)
		keysLost.send(ch, float64(stats.Lost+stats.Regained), stats.Name) // a counter never falls
		keysRegained.send(ch, float64(stats.Regained), stats.Name)
		keyLength.send(ch, float64(stats.Length), stats.Name)
		keysGrow.send(ch, oneIf(stats.Grows), stats.Name)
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
		if !leading {
			keysBuffered.send(ch, 0, stats.Name)
			continue
		}
		keysBuffered.send(ch, float64(b.Available), stats.Name)
		bufferTarget.send(ch, float64(b.Target), stats.Name)
		left := math.Inf(1)
		if stats.Exhausted > 0 {
			left = stats.Exhausted.Seconds()
		}
		exhaustion.send(ch, left, stats.Name)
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
