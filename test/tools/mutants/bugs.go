package main

import "slices"

// bug is a mistake that somebody could make. It is planted by changing the text
// of some files; each old text must be there exactly once.
type bug struct {
	name  string
	words string // what is wrong, in words
	edits []edit
	// pkg and run name the tests that must fail; "": the simulation, with the
	// given profile if only one is likely to see it.
	pkg, run, profile string
	hangs             bool // a run does not end
	swarm             bool // it breaks an invariant of raft, so -swarm tries it
}

type edit struct{ file, old, new string }

var bugs = slices.Concat(assorted, conditions, heldKeys, heldKeysInFaults, keys, lostEntries, oneLog, redemptions, restoredLinks, syncs, unguarded)

var assorted = []bug{
	{
		name:  "heartbeat-fast-path",
		words: "heartbeats are processed beside raft's main loop (hashicorp/raft#695)",
		edits: []edit{{"cluster/internal/network/raftnet/transport.go", "func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}",
			"func (t *Transport) SetHeartbeatHandler(h func(raft.RPC)) { t.NetworkTransport.SetHeartbeatHandler(h) }"}},
		pkg:     "./cluster/internal/network/raftnet",
		run:     "TestRaftPausedLeaderDoesNotDiverge|TestTransportHeartbeats",
		profile: "disks",
	},
	{
		name:  "failed-write-lingers",
		words: "a node of an idle cluster stays unhealthy after a failed write that nobody retries",
		edits: []edit{{"cluster/internal/control/health/retest.go", "status.LastLog >= last", "status.LastLog > last"}},
		pkg:   "./test/cluster/storage",
		run:   "TestP13_ANodeThatHasCaughtUpBySnapshotShowsWhetherItsLogWorks",
	},
	{
		name:  "ack-before-commit",
		words: "a link is acknowledged although its entry was not committed",
		edits: []edit{{"cluster/internal/core/propose/proposer.go", "		if err != nil {\n			c.Fail(err)\n			continue\n", `		if err != nil {
			answers := make([]Answer, len(c.Commands))
			for i, cmd := range c.Commands {
				op := cmd.GetCreateLink()
				answers[i].Result = &pb.Result{Key: op.GetAlias() + op.GetTakenKey() + op.GetGenerated().GetKey(), Link: op.GetLink()}
			}
			c.Finish(answers)
			continue
`}},
		profile: "partitions",
	},
	{
		name:  "drop-leaves-cached-counts",
		words: "the counts of a dropped index of tags stay in the cache",
		edits: []edit{{"fsm/internal/shortener/lists/build.go", "		delete(ix.counts, string(row))\n", ""}},
		pkg:   "./fsm/internal/shortener/lists",
		run:   "TestADroppedIndexLeavesNoCounts",
	},
	{
		name:    "hand-over-keeps-buffer",
		words:   "keys that a hand-over returned stay in the buffer",
		edits:   []edit{{"cluster/internal/core/keybuf/buffer.go", "	b.reset()\n	b.drained = aside\n", "	b.drained = aside\n"}},
		profile: "graceful",
	},
	{
		name:  "barrier-skipped",
		words: "a new leader serves before it has applied what was committed before",
		edits: []edit{{"cluster/internal/core/leadership/term.go", "		err := l.barrier(ctx, barrierTimeout)\n", "		err := error(nil)\n"}},
	},
	{
		name:  "no-verify-leader",
		words: "a leader answers linearizable reads without asking whether it still leads",
		edits: []edit{
			{"cluster/internal/core/reads/index.go", "	if err := r.cfg.Futures.Verify(r.cfg.Raft.VerifyLeader); err != nil {\n		return 0, failure.ErrNotLeader\n	}\n", ""},
			{"cluster/internal/core/reads/index.go", "	if !r.majorityConfirms(term, round) {", "	if round == 0 {"}},
		pkg:     "./test/cluster/requests",
		run:     "TestP6_APartitionedLeader",
		profile: "disks",
	},
	{
		name:  "no-read-index",
		words: "the leader proves that it leads, and does not say up to where a reader must see",
		edits: []edit{{"cluster/internal/core/reads/index.go", "	return index, nil\n}\n\n// lastCommand ", "	return min(index, 0), nil\n}\n\n// lastCommand "}},
	},
	{
		name:  "follower-reads-alone",
		words: "a follower answers linearizable reads from its own state",
		edits: []edit{{"cluster/reads.go", "	case level == Local:\n", "	case level == Local || !n.leadership.Serves():\n"}},
	},
	{
		name:  "local-miss-is-final",
		words: "a redirect answers 404 without the linearizable look",
		edits: []edit{{"cluster/links.go", "		if !errors.Is(err, fsm.ErrLinkNotFound) {\n			return at, link, err\n		}\n", "		return at, link, err\n"}},
	},
	{
		name:  "own-writes-not-awaited",
		words: "a front end acknowledges before its own replica has applied",
		edits: []edit{{"cluster/internal/core/writes/writer.go", "	w.awaitApplied(ctx, commands, answers)\n", ""}},
		pkg:   "./cluster",
		run:   "TestOwnWrites",
	},
	{
		name:    "unknown-called-failed",
		words:   "a request that may have been committed is called failed",
		edits:   []edit{{"cluster/internal/core/forward/retry.go", "		case f.maybeDone[index]:\n", "		case f.maybeDone[index] && false:\n"}},
		profile: "partitions",
	},
	{
		name:  "repeats-not-recognised",
		words: "a front end's repeat after an election is executed again",
		edits: []edit{{"fsm/internal/dedup/dedup.go", "	if k, ok := s.answers[id.Seq]; ok {\n		return k.repeat(cmd)\n	}\n	if len", "	if len"}},
	},
	{
		name:  "idempotency-forgotten",
		words: "an Idempotency-Key is not looked up",
		edits: []edit{{"fsm/internal/dedup/idempotency.go", "	if found {\n		return f.replay(cmd, record)\n	}\n", "	_ = found\n"}},
	},
	{
		name:  "map-order",
		words: "the state machine writes rows in the order of a Go map",
		edits: []edit{{"fsm/internal/dedup/sessions.go", "	for _, s := range f.dirtySessions {\n", `	dirty := map[uint64]*session{}
	for _, s := range f.dirtySessions {
		dirty[s.id] = s
	}
	for _, s := range dirty {
`}},
	},
	{
		name:  "wall-clock",
		words: "the state machine reads the clock of its own node",
		edits: []edit{
			{"fsm/apply.go", "	m.tx.State.Clock = max(m.tx.State.Clock, entry.Time)\n", "	m.tx.State.Clock = max(m.tx.State.Clock, time.Now().UnixMicro()/1000)\n"},
			{"fsm/apply.go", "	\"fmt\"\n", "	\"fmt\"\n	\"time\"\n"}},
	},
	{
		name:  "clock-goes-back",
		words: "the state machine's clock follows a leader's clock backwards",
		edits: []edit{{"fsm/apply.go", "	m.tx.State.Clock = max(m.tx.State.Clock, entry.Time)\n", "	m.tx.State.Clock = entry.Time\n"}},
	},
	{
		name:    "snapshot-without-used-keys",
		words:   "a snapshot of rows lacks the table used_keys",
		edits:   []edit{{"store/view.go", "		for valid := it.First(); valid && fnErr == nil; valid = it.Next() {\n", "		for valid := it.First(); valid && fnErr == nil; valid = it.Next() {\n			if it.Key()[0] == byte(UsedKeys) {\n				continue\n			}\n"}},
		profile: "one failure at a time",
	},
	{
		name:    "snapshot-without-requests",
		words:   "a snapshot of rows lacks the remembered requests",
		edits:   []edit{{"store/view.go", "		for valid := it.First(); valid && fnErr == nil; valid = it.Next() {\n", "		for valid := it.First(); valid && fnErr == nil; valid = it.Next() {\n			if it.Key()[0] == byte(Requests) || it.Key()[0] == byte(Idempotency) {\n				continue\n			}\n"}},
		profile: "one failure at a time",
	},
	{
		name:    "no-flush-before-snapshot",
		words:   "raft drops log entries that the state has not flushed",
		edits:   []edit{{"fsm/raft.go", "	if err := f.flush(); err != nil {", "	if err := error(nil); err != nil {"}},
		profile: "disks",
	},
	{
		name:  "alias-not-claimed",
		words: "an alias of the form of a key stays in unused_keys",
		edits: []edit{{"fsm/internal/core/keytable/aliases.go", "	for _, c := range claims {\n", "	for _, c := range claims[:0] {\n"}},
	},
	{
		name:    "return-of-any-lease",
		words:   "a receipt returns keys that have been leased to others since",
		edits:   []edit{{"fsm/internal/core/keytable/quarantine.go", "	if !isLeasedAs(row, lease) {\n", "	_ = lease\n	if row == nil || row.Purpose != pb.Purpose_LEASE {\n"}},
		pkg:     "./fsm",
		run:     "TestReturn|TestAgainstModel",
		profile: "long lives",
	},
	{
		name:  "returned-keys-do-not-rest",
		words: "a returned key may be handed out again at once",
		edits: []edit{{"fsm/internal/core/keytable/quarantine.go", "	Quarantine = dedup.RecordKept + time.Hour\n", "	Quarantine = dedup.RecordKept*0 + time.Second\n"}},
	},
	{
		name:  "url-tidied-up",
		words: "a URL is normalised on its way into the store",
		edits: []edit{
			{"httpapi/internal/shortener/linkjson/decode.go", "			Url:          *f.URL,\n			Title", "			Url: strings.Replace(*f.URL, \":443/\", \"/\", 1), Title"},
			{"httpapi/internal/shortener/linkjson/decode.go", "	\"net/http\"\n", "	\"net/http\"\n	\"strings\"\n"}},
	},
	{
		name:  "delete-lost",
		words: "a deletion is acknowledged and not stored",
		edits: []edit{{"fsm/internal/shortener/linktable/change.go", "	t.bury(key, link, schema.Tombstone(link, t.tx.State.Clock, t.tx.State))\n", "	_ = link\n"}},
	},
	{
		name:  "deleted-key-comes-back",
		words: "a deletion leaves no tombstone",
		edits: []edit{{"fsm/internal/shortener/linktable/change.go", "	t.put(changelog.Deleted, key, tombstone)\n", "	t.tx.Batch.Delete(store.Links, []byte(key))\n"},
			{"fsm/internal/shortener/linktable/change.go", "	\"github.com/kgs-cluster/kgs/fsm/cmdset\"\n", "	\"github.com/kgs-cluster/kgs/fsm/cmdset\"\n	\"github.com/kgs-cluster/kgs/store\"\n"}},
	},
	{
		name:    "visits-not-counted",
		words:   "a link redirects more often than it may",
		edits:   []edit{{"fsm/internal/shortener/linktable/lifetime.go", "		link.Visits++\n", ""}},
		pkg:     "./fsm",
		run:     "TestALinkHasExactlyItsVisits|TestAgainstModel",
		profile: "long lives",
	},
	{
		name:    "visits-counted-twice",
		words:   "a batch of visits counts again when it is repeated",
		edits:   []edit{{"fsm/internal/shortener/visittable/sources.go", "number <= j.sources.Numbers[at]", "number < j.sources.Numbers[at]"}},
		pkg:     "./fsm/internal/shortener/visittable",
		run:     "TestOnlyTheLongestSilentSourceIsForgotten",
		profile: "long lives",
	},
	{
		name:    "anybodys-link",
		words:   "everybody with a token may change every link",
		edits:   []edit{{"fsm/internal/shortener/linktable/change.go", "link.Owner != as:", "false:"}},
		pkg:     "./fsm",
		run:     "TestALinkIsItsOwners|TestAgainstModel",
		profile: "long lives",
	},
	{
		name:  "stale-link-cached",
		words: "a link that changes stays in the cache as it was",
		edits: []edit{{"fsm/internal/shortener/linktable/table.go", "		t.parts.Cache.Forget(key)\n", ""}},
		pkg:   "./fsm",
		run:   "TestLinkNeverGoesBack|TestAgainstModel",
	},
	{
		name:  "taken-key-bound-twice",
		words: "a second link overwrites the one under a taken key",
		edits: []edit{{"fsm/internal/core/keytable/bind.go", "	if t.bound.isBound(tier, pos, key) {\n", "	if false {\n"}},
	},
	{
		name:  "stale-tail-kept",
		words: "a node that a snapshot has overtaken keeps the old end of its log",
		edits: []edit{{"cluster/internal/storage/raftlog/truncate.go", "\tif entry.Term < end.Term {\n", "\tif false {\n"}},
		pkg:   "./cluster/internal/storage/raftlog",
		run:   "TestTruncate|TestGuardForgetsWhatASnapshotReplaced",
	},
	{
		name:    "failed-write-stays",
		words:   "a log write that failed, and yet is on disk, is not undone",
		edits:   []edit{{"cluster/internal/storage/raftlog/guard.go", "			if before == nil {\n				return nil\n			}\n			return g.restore(before)\n", "			return nil\n"}},
		pkg:     "./cluster/internal/storage/raftlog",
		run:     "TestGuardAgainstModel",
		profile: "disks",
	},
	{
		name:  "directory-not-synced",
		words: "the data directory's own entry is not synced",
		edits: []edit{{"cluster/internal/storage/disk/files.go", "	if err := SyncDir(fs, above); err != nil && !known {", "	if err := error(nil); err != nil && !known {"}},
	},
	{
		name:  "lost-keys-not-counted",
		words: "keys that died with a leader are not counted",
		edits: []edit{{"fsm/internal/core/keytable/counts.go", "	tr.row.Lost += tr.row.Buffered\n", ""}},
	},
	{
		name:    "guessed-key-comes-back",
		words:   "a deposed leader gives a key back that somebody has guessed and bound",
		edits:   []edit{{"fsm/internal/core/keytable/release.go", "!t.bound.hasBoundKey(tier, grant) && ", ""}},
		pkg:     "./fsm",
		run:     "TestADeposedLeaderGivesNothingElseBack|TestAgainstModel",
		profile: "lulls",
	},
	{
		name:    "lock-over-the-log",
		words:   "a lock that every request needs is held while the log is waited for",
		edits:   []edit{{"cluster/internal/core/issuer/release.go", "	buffers := is.buffersOf(term)\n", "	buffers := is.buffersOf(term)\n	is.mu.Lock()\n	defer is.mu.Unlock()\n"}},
		profile: "graceful",
		hangs:   true,
	},
	{
		name:  "revoked-token-valid",
		words: "a revoked token is valid until the node starts again",
		edits: []edit{{"fsm/internal/admin/tokens/tokens.go", "	delete(t.rows, id)\n", ""}},
		pkg:   "./fsm",
		run:   "TestTokens",
	},
	{
		name:    "any-token-does",
		words:   "every token is an admin's",
		edits:   []edit{{"httpapi/internal/web/access/tokens.go", "	case !bearer.Role.Includes(least):\n", "	case !bearer.Role.Includes(pb.Role_READ):\n"}},
		pkg:     "./httpapi",
		run:     "TestEveryRouteNeedsItsRole",
		profile: "long lives",
	},
	// What a node holds after a crash, and who may change the members.
	{
		name:  "members-by-flushed-state",
		words: "peers are judged by the state of the last flush, as a crash leaves it",
		edits: []edit{
			{"cluster/internal/storage/identity/roster.go", "		err = r.readLog(applied.Index)\n", "\n"},
			{"cluster/raft.go", "	if err := n.dir.Replay(); err != nil {\n", "	if err := error(nil); err != nil {\n"}},
		pkg:     "./test/cluster/storage",
		run:     "PowerLoss",
		profile: "outages",
	},
	{
		name:    "old-members-judge",
		words:   "a node refuses its vote to who became a voter in entries that it lacks",
		edits:   []edit{{"cluster/internal/network/raftnet/attach.go", "	t.votersID.Store(new(n.votersID))\n", ""}},
		profile: "outages",
	},
	{
		name:    "changes-overtake-checks",
		words:   "the members may change between the check of a removal and the removal",
		edits:   []edit{{"cluster/internal/control/membership/manager.go", "	done := make(chan error, 1)\n	go func() {\n		err := change(term)\n		m.changing.Unlock()\n", "	m.changing.Unlock()\n	done := make(chan error, 1)\n	go func() {\n		err := change(term)\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestTwoRemovalsAtOnce",
		profile: "admins",
	},
	{
		name:  "removed-node-promoted",
		words: "a node is promoted without a second look at the members",
		edits: []edit{
			{"cluster/internal/control/membership/promote.go", "		if !slices.Contains(servers, s) {\n", "		if !slices.Contains(servers, s) && false {\n"},
			{"cluster/internal/control/membership/promote.go", "err := m.checkFitToVote(m.cfg.Peers.Ask(ctx, s), a);", "err := error(nil);"}},
		profile: "admins",
	},
	{
		name:    "sick-voters-count",
		words:   "voters with a fault count as healthy when another one is removed",
		edits:   []edit{{"cluster/internal/control/membership/remove.go", "if problem != nil {", "if members[i].Err != nil {"}},
		pkg:     "./cluster/internal/control/membership",
		run:     "TestARemovalMustLeaveAHealthyMajority",
		profile: "admins",
	},
	{
		name:  "sick-joiners-promoted",
		words: "nodes become voters with a full disk, or before they have applied anything",
		edits: []edit{
			{"cluster/internal/control/membership/promote.go", "	case member.Problem() != nil:\n", "	case false:\n"},
			{"cluster/internal/control/membership/promote.go", "	case member.Status.Applied < a.from || ", "	case "}},
		profile: "admins",
	},
	{
		name:  "revoked-token-changes",
		words: "a node that lags lets a revoked token change things",
		edits: []edit{
			{"cluster/internal/admin/tokens/checker.go", "	if err := c.Reads.CatchUpIfBehind(ctx); err != nil {\n", "	if err := error(nil); err != nil {\n"},
			{"cluster/internal/core/writes/admit.go", "	if !revokesItself && l.hasInvalidToken(cmd) {", "	if !revokesItself && false {"}},
		profile: "kills",
	},
	{
		name:    "leader-lags-behind",
		words:   "the read index is what the leader has applied, and a follower has shown more",
		edits:   []edit{{"cluster/internal/core/reads/index.go", "	index, err := r.lastCommand(r.cfg.Raft.CommitIndex())\n", "	index, err := r.cfg.Machine.Applied(), error(nil)\n"}},
		profile: "kills",
	},
	{
		name:  "snapshot-dropped-early",
		words: "of two received snapshots of one index the one yet to be restored is deleted",
		edits: []edit{{"cluster/internal/storage/snapshots/snapshots.go", "		if n.ID == keep {\n			continue\n		}\n", ""}},
		pkg:   "./cluster/internal/storage/snapshots",
		run:   "TestSnapshotReceivedAgainIsKept",
	},
	// Whole kinds of bugs that only a test of their own found at first.
	{
		name:    "healthy-member-refused",
		words:   "a member that was killed is refused for good as an old copy of itself",
		edits:   []edit{{"cluster/internal/storage/identity/progress.go", "return h.Stored < p.Index || ", "return h.Stored <= p.Index && p.Index > 0 || "}},
		profile: "kills",
	},
	{
		name:  "exhausted-too-early",
		words: "keys are reported exhausted while some are not generated yet",
		edits: []edit{
			{"cluster/internal/core/writes/retry.go", "		err := l.Issuer.Generate(ctx, demand)\n", "		_, err := demand, fsm.ErrKeyspaceExhausted\n"},
			{"cluster/internal/core/writes/retry.go", "	\"github.com/kgs-cluster/kgs/fsm/pb\"\n", "	\"github.com/kgs-cluster/kgs/fsm\"\n	\"github.com/kgs-cluster/kgs/fsm/pb\"\n"}},
		profile: "kills",
	},
	{
		name:    "large-lease-twice",
		words:   "keys of a request that is larger than the buffer are in the buffer, too",
		edits:   []edit{{"cluster/internal/core/keybuf/oversize.go", "	b.inTerm.keys += handedOut\n	b.requestRefill()\n", "	b.inTerm.keys += handedOut\n	for _, g := range lease.Keys {\n		b.chunks, b.available = append(b.chunks, g), b.available+int(g.Count)\n	}\n	b.requestRefill()\n"}},
		profile: "kills",
	},
	{
		name:    "cached-after-restore",
		words:   "links stay in the cache as they were before a restore",
		edits:   []edit{{"fsm/apply.go", "	m.cache.ForgetAll()\n", ""}},
		profile: "restores",
	},
	{
		name:    "log-never-synced",
		words:   "raft's log is never synced",
		edits:   []edit{{"cluster/internal/storage/wal/write.go", "		err = l.synced(tail.file.SyncData())\n", "		err = nil\n"}},
		pkg:     "./test/real/process",
		run:     "TestP3_PowerLoss",
		profile: "kills",
	},
	// These are known hazards of hashicorp/raft and similar systems.
	{
		name:    "commit-beyond-sent",
		words:   "a follower commits entries of its own that it has not compared",
		edits:   []edit{{"cluster/internal/network/raftnet/append.go", "	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))\n", ""}},
		pkg:     "./cluster/internal/network/raftnet",
		run:     "TestRaftFollowerCommitsOnlyWhatItWasSent",
		profile: "lulls",
	},
	{
		name:    "snapshot-for-ever",
		words:   "a log that differs from a received snapshot is never mended (hashicorp/raft#697)",
		edits:   []edit{{"cluster/internal/network/raftnet/transport.go", "			r.PrevLogEntry, r.PrevLogTerm = 0, 0\n", ""}},
		pkg:     "./test/cluster/storage",
		run:     "TestADeposedLeaderNeedsOneSnapshot",
		profile: "lulls",
	},
	{
		name:  "own-snapshot-forgotten",
		words: "a follower does not know its own snapshot's last entry any more",
		edits: []edit{
			{"cluster/raft.go", "n.dir.Snapshots.Took = n.transport.SetSnapshot\n", "\n"},
			{"cluster/internal/network/raftnet/log_snapshots.go", "		last = min(last, newest.Index-1)\n", ""},
		},
		pkg:     "./test/cluster/storage",
		run:     "TestADeposedLeaderGoesOnFromItsOwnSnapshot",
		profile: "lulls",
	},
	{
		name:    "log-not-kept",
		words:   "the log is compacted beyond a snapshot that is on its way to a follower",
		edits:   []edit{{"cluster/internal/network/raftnet/retention.go", "			last = min(last, k.from-1)\n", ""}},
		pkg:     "./test/cluster/storage",
		run:     "TestANodeThatLagsNeedsOneSnapshot",
		profile: "one failure at a time",
	},
	{
		name:    "sent-is-acknowledged",
		words:   "entries on their way to a follower count as written there",
		edits:   []edit{{"cluster/internal/network/raftnet/pipeline.go", "	for p.acked <= index && index < p.sent.Index {\n", "	for p.acked = p.sent.Index; false; {\n"}},
		pkg:     "./cluster/internal/network/raftnet",
		run:     "TestPipeline",
		profile: "partitions",
	},
	{
		name:    "raft-index-for-reads",
		words:   "reads wait for raft's commit index, which the machine may never reach",
		edits:   []edit{{"cluster/internal/core/reads/index.go", "	index, err := r.lastCommand(r.cfg.Raft.CommitIndex())\n", "	index, err := r.cfg.Raft.CommitIndex(), error(nil)\n"}},
		pkg:     "./test/cluster/requests",
		run:     "TestP6_AReadOnAnIdleClusterAfterAnElection",
		profile: "lulls",
	},
	{
		name:    "log-without-deadline",
		words:   "a leader waits for its disk, however long, and stays the leader",
		edits:   []edit{{"cluster/internal/storage/raftlog/raftlog.go", "= 5 * time.Second", "= time.Hour"}, {"cluster/internal/storage/raftlog/raftlog.go", "= time.Minute", "= time.Hour"}},
		pkg:     "./test/cluster/leadership",
		run:     "TestP9_WritesGoOnWhenTheLeadersDiskHangs",
		profile: "one failure at a time",
	},
	{
		name:  "transfers-to-the-dead",
		words: "a transfer to a node that is away is begun, and again at once (hashicorp/raft#696)",
		edits: []edit{
			{"cluster/internal/control/transfer/successor.go", "		case c.obstacle != nil:\n", "		case c.Err != nil && len(found) == 1:\n			best = c\n		case c.obstacle != nil:\n"},
			{"cluster/internal/control/transfer/successor.go", "const transferAgain = raftnet.Timeout + 11*time.Second", "const transferAgain = 0 * raftnet.Timeout"}},
		pkg:     "./test/cluster/leadership",
		run:     "TestTransfersToANodeThatIsAway",
		profile: "lulls",
	},
	{
		name:    "no-pre-vote",
		words:   "a node that was cut off comes back with a higher term",
		edits:   []edit{{"cluster/raft.go", "	c.BatchApplyCh = true\n", "	c.BatchApplyCh = true\n	c.PreVoteDisabled = true\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestAReturningNodeDoesNotDisturb",
		profile: "one failure at a time",
	},
	{
		name:    "short-lives-keep-the-log",
		words:   "a node whose processes end early never takes a snapshot",
		edits:   []edit{{"cluster/internal/control/upkeep/logsize.go", "	if last < taken.Index+", "	if true || last < taken.Index+"}},
		pkg:     "./test/cluster/storage",
		run:     "TestTheLogIsBoundedAcrossShortLives",
		profile: "one failure at a time",
	},
	{
		name:    "stream-never-let-go",
		words:   "a stop waits for a follower that reads no more of a snapshot",
		edits:   []edit{{"cluster/internal/storage/snapshots/outgoing.go", "		o.pipe.Close()\n", "		defer o.pipe.Close()\n"}},
		pkg:     "./cluster/internal/storage/snapshots",
		run:     "TestAbandonedTransferLeavesNoCheckpoint",
		profile: "one failure at a time",
	},
	{
		name:  "leaderless-too-soon",
		words: "a node answers visitors from its own state after 300 ms without a leader",
		edits: []edit{{"cluster/internal/control/health/health.go", `Leaderless: leader == "" && m.Reads.Silence() >= patience(m.Heartbeat)`,
			`Leaderless: leader == "" && m.Reads.Silence() >= 300*time.Millisecond`}},
		pkg:     simulation,
		run:     "TestOnlyANodeWithoutALeader",
		profile: "long lives",
	},
	{
		name:    "lost-buffer-kept",
		words:   "a leader that is elected again goes on with its old buffer",
		edits:   []edit{{"cluster/internal/core/keybuf/buffer.go", "	b.chunks = nil\n	b.available = 0\n", ""}},
		pkg:     "./test/cluster/keys",
		run:     "TestP1_ReelectedLeaderNeverUsesItsOldBuffer",
		profile: "partitions",
	},
}
