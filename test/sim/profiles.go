package sim

// profiles take turns over the seeds.
var profiles = []profile{
	// Crashes and power losses of any nodes.
	{
		name:    "kills",
		domains: true,
		overlap: true,
		faults:  []weighted{{killLeader, 16}, {killFollower, 2}, {killMajority, 2}, {killAll, 2}, {powerLoss, 4}, {powerLossAll, 2}, {transfer, 2}, {clockJump, 1}, {setClock, 1}},
	},
	// Kills, partitions, disks and members together.
	{
		name:    "all",
		domains: true,
		overlap: true,
		faults: []weighted{{killLeader, 24}, {killFollower, 2}, {killMajority, 2}, {killAll, 2}, {powerLoss, 3}, {powerLossAll, 2}, {stopLeader, 2},
			{isolateLeader, 3}, {isolateFollower, 2}, {deafLeader, 2}, {muteLeader, 2}, {bridge, 2}, {halves, 2}, {flapping, 2}, {slowLinks, 2}, {poorLinks, 2}, {resets, 2},
			{hungDisk, 2}, {slowDisk, 2}, {failingDisk, 2}, {brokenDisk, 2}, {fullDisks, 1}, {frozen, 3}, {snapshotNow, 3}, {compaction, 2}, {clockJump, 2}, {setClock, 2},
			{transfer, 3}, {transferAndCut, 2}, {transferTo, 2}, {addNode, 1}, {removeNode, 1}, {replaceNode, 1}},
	},
	// Crashes and power losses in a healthy cluster. Clients of other nodes must see no error.
	{
		name:   "one death at a time",
		calm:   true,
		faults: []weighted{{killLeader, 16}, {killFollower, 2}, {powerLoss, 3}, {snapshotNow, 2}, {compaction, 2}, {wrongClock, 4}},
	},
	// Clients pause during faults, so that logs differ by few entries.
	{
		name:    "lulls",
		lulls:   true,
		audited: true,
		sizes:   []int{3, 5, 5},
		faults:  []weighted{{inLull(split), 16}, {split, 2}, {inLull(stuckState), 3}, {inLull(handOver), 1}, {handOverInVain, 1}, {inLull(renewDisk), 1}, {inLull(killLeader), 1}, {inLull(powerLossAll), 1}},
	},
	// Transfers and restarts. No error and no lost key is allowed.
	{
		name:     "graceful",
		calm:     true,
		graceful: true,
		audited:  true,
		faults:   []weighted{{transfer, 5}, {stopLeader, 4}, {rollingRestart, 1}, {snapshotNow, 2}, {compaction, 2}, {clockJump, 1}, {setClock, 1}},
	},
	// Links that are cut, one-way, flapping, slow or lossy.
	{
		name:     "partitions",
		domains:  true,
		webhook:  true,
		migrates: true,
		overlap:  true,
		faults:   []weighted{{killLeader, 16}, {isolateLeader, 4}, {isolateFollower, 2}, {deafLeader, 3}, {muteLeader, 3}, {bridge, 3}, {halves, 3}, {flapping, 3}, {slowLinks, 2}, {poorLinks, 3}, {resets, 3}, {transfer, 2}, {transferAndCut, 3}, {transferTo, 3}},
	},
	// Disks that hang, fail or fill.
	{
		name:     "disks",
		badStart: true,
		overlap:  true,
		faults:   []weighted{{killLeader, 14}, {powerLoss, 5}, {powerLossAll, 3}, {hungDisk, 3}, {slowDisk, 2}, {failingDisk, 3}, {brokenDisk, 3}, {fullDisks, 2}, {transfer, 2}, {frozen, 4}, {snapshotNow, 3}, {compaction, 2}},
	},
	// Restores while leaders fail.
	{
		name:     "restores",
		overlap:  true,
		restores: true,
		faults:   []weighted{{killLeader, 10}, {backup, 4}, {restoreBackup, 2}, {powerLoss, 2}, {isolateLeader, 2}, {transfer, 2}, {snapshotNow, 2}, {compaction, 2}, {killAll, 1}},
	},
	// The power fails everywhere. Some nodes return with empty, old or damaged disks.
	{
		name:   "outages",
		quiet:  true,
		faults: []weighted{{outage, 8}, {promoted, 2}, {renewDisk, 3}, {rejoin, 3}, {snapshotNow, 2}, {compaction, 2}, {stopLeader, 1}, {killLeader, 2}, {transfer, 1}},
	},
	// A majority is lost, and returns after the recovery.
	{
		name:     "recoveries",
		restores: true,
		sizes:    []int{2, 3, 3, 4, 5},
		faults:   []weighted{{lostMajority, 2}, {killLeader, 3}, {outage, 1}, {renewDisk, 1}, {powerLoss, 2}, {snapshotNow, 3}, {compaction, 2}, {transfer, 1}},
	},
	// Several admins change the members at once.
	{
		name:     "admins",
		badStart: true,
		sizes:    []int{1, 2, 3, 4, 4},
		faults:   []weighted{{admins, 8}, {renewUnnoticed, 2}, {killLeader, 1}, {transfer, 1}, {snapshotNow, 1}, {compaction, 2}},
	},
	// Nodes join and leave while leaders die.
	{
		name:    "members",
		domains: true,
		webhook: true,
		overlap: true,
		faults:  []weighted{{killLeader, 16}, {killFollower, 2}, {isolateLeader, 2}, {addNode, 3}, {addReplica, 1}, {removeJoiner, 3}, {removeNode, 3}, {replaceNode, 3}, {transfer, 2}, {snapshotNow, 2}, {compaction, 2}},
	},
	// Days or months pass, with one clock a year off.
	{
		name:   "wrong clocks",
		calm:   true,
		users:  true,
		faults: []weighted{{ages, 6}, {wrongClock, 6}, {killLeader, 6}, {powerLoss, 2}, {transfer, 2}, {snapshotNow, 2}, {compaction, 2}},
	},
	// Days or months pass, so that keys, tokens and links expire.
	{
		name:    "long lives",
		domains: true,
		webhook: true,
		overlap: true,
		users:   true,
		faults:  []weighted{{ages, 8}, {killLeader, 16}, {killMajority, 2}, {powerLossAll, 2}, {isolateLeader, 2}, {stopLeader, 2}, {transfer, 2}, {snapshotNow, 2}, {compaction, 2}},
	},
	// One chosen write or sync fails, hangs, or meets a power loss.
	{
		name:     "writes",
		badStart: true,
		busy:     true,
		sizes:    []int{3, 4, 4},
		faults:   []weighted{{trapMembers, 8}, {trapEntries, 2}, {trapTerm, 2}, {trapVote, 2}, {trapTruncation, 2}, {cutInstall, 4}, {renewUnnoticed, 1}},
	},
	// One node is away, crashes repeatedly or hangs. Or it joins or returns while the scan and the restore of a
	// snapshot are slow, and must need only one.
	{
		name:   "one failure at a time",
		busy:   true,
		faults: []weighted{{absence, 4}, {vanishing, 6}, {stuckLeader, 1}, {crashLoop, 1}, {slowReturn, 1}, {slowComeback, 1}, {slowJoin, 1}},
	},
	// A slow disk, a one-way cut, a closed port or a delay. Then as many nodes die as the status allows. Or all
	// disks are slow at once, and the leader dies or freezes.
	{
		name:   "half failures",
		sizes:  []int{3, 3, 5},
		faults: []weighted{{crawlingDisk, 3}, {oneWayCut, 3}, {closedPort, 3}, {farAway, 1}, {throttledDisks, 4}},
	},
	// Faults of all kinds while every link has a delay, so that several rounds are in flight.
	{
		name:    "distance",
		apart:   true,
		overlap: true,
		faults: []weighted{{apart, 2}, {killLeader, 8}, {killFollower, 2}, {powerLoss, 3}, {powerLossAll, 1}, {isolateLeader, 2}, {deafLeader, 2}, {muteLeader, 2},
			{flapping, 2}, {poorLinks, 2}, {resets, 4}, {slowDisk, 3}, {failingDisk, 4}, {frozen, 2}, {snapshotNow, 3}, {compaction, 2}, {transfer, 3}, {addNode, 1}, {removeNode, 1}},
	},
}
