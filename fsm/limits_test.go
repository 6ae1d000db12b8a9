package fsm

import "time"

// The tests of the whole machine exceed these limits of its parts, or count on them.
const (
	dueAfter = time.Hour // txn

	marginShare = 100 // burn.smallShare

	claimStep         = 10_000 // keytable.maxLinksSearched
	maxClaimed        = 1000   // keytable.maxAliasesClaimed
	maxGenerateRuns   = 1024
	maxQuarantineRows = 512
	oldQuarantineRows = 64 // keytable.quarantineRowsBeforeV3
	maxWatchedRun     = 1 << 22

	maxCreations = 10_000_000 // dedup

	maxFound  = 100 // urlindex
	indexStep = 5000

	maxVisited  = 20_000 // lists
	maxLookedUp = 5000

	maxVisitNames = 64 // visittable
	maxVisitName  = 100
	ringRows      = 128

	maxRestoreJobs = 16 // restore
	stagedKept     = 10 * time.Minute

	linksPerEvent = 250 // webhooks
	maxPeriods    = 8
)

// listIndex is the number of an index in BuildIndex. The numbers are stored, so they never change.
type listIndex uint32

const (
	tagCounts listIndex = 0x30
	perDomain listIndex = 0x40
	revised   listIndex = 0x08
	visitSums listIndex = 0xa0
)
