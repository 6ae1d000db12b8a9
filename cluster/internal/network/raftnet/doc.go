// Package raftnet carries raft's messages between the nodes of a cluster. It wraps the network transport of
// hashicorp/raft, for three purposes:
//
//   - It works around faults in that library, such as races that could corrupt the log.
//   - It makes commits faster. The leader sends new log entries to the followers while it is still writing
//     them to its own disk.
//   - It sends snapshots without slowing down clients.
//
// docs/raft.md explains why these changes keep raft safe.
//
// In this package, an "append" is an AppendEntries request, and a "member list" is what raft calls a
// configuration.
//
// kgs relies on behavior of hashicorp/raft that the library's API does not promise. Before you upgrade the
// library, read the lists of that behavior in doc.go.
package raftnet

// The lists below describe the behavior of hashicorp/raft v1.7.3 that kgs relies on, although the library's
// API does not promise it. Each item names the test that fails if the behavior changes.
//
// Before you upgrade the library, compare its changes with these lists, and run the named tests and all tests
// of the packages raftnet and await. If you come to rely on more such behavior, add an item.

// Elections are safe only while hashicorp/raft behaves as follows:
//
//   - Raft uses a vote request's ID field to check that the candidate is a voter. A node that lags may not
//     know a new voter yet, so the transport puts a known voter's id there if the candidate has the longer
//     log (candidates.go). Test: TestRaftAdmitsByIDAndVotesByAddress.
//   - Raft remembers whom it voted for by the request's Addr field. Two candidates can have the same address,
//     so the transport adds the candidate's identity to Addr, and only one of them gets the vote
//     (ballots.go). Test: TestRaftAdmitsByIDAndVotesByAddress.
//   - A candidate computes the size of a majority before the pre-vote, and does not update it during the election.
//     If the member list changes meanwhile, too few votes could win, so the transport makes that election fail
//     (forfeit.go). Test: TestRaftCountsVotesByItsListBeforeThePreVote.
//   - Raft stores a vote in three writes, with fixed keys and in this order: the current term, the vote's
//     term, and the candidate. Package raftlog combines or reorders these writes, so that a crash cannot pair
//     a new term with an old candidate. Test: TestRaftStoresAVoteInThreeSteps.

// Membership changes are safe only while hashicorp/raft behaves as follows:
//
//   - When a follower receives a member list, raft first stores the log entry, and then reads the list from the
//     entry in memory. So the transport can change the list that raft uses, without changing the stored one. It
//     does so to keep a new node from electing itself, if an old list names an earlier member with the same id as
//     the only voter (joiners.go). Test: TestRaftAdoptsMembersAfterStoringThem.
//   - A follower stores a new member list before it sends requests to the members on that list. kgs notices the
//     write, and rechecks each outgoing connection before raft uses it again. Otherwise a connection could still
//     lead to a removed node, and raft could count that node's vote (mux/bind.go). Test:
//     TestRaftAdoptsMembersAfterStoringThem.
//   - When raft bootstraps a cluster, it writes the first log entry with StoreLog, not StoreLogs. Package
//     identity intercepts that call, and records in the entry which data directory each first member has.
//     Test: TestP1_AClusterIsNotFormedAgainWithAnEmptiedFounder in test/cluster/membership.

// Snapshots are safe only while hashicorp/raft behaves as follows:
//
//   - After sending a snapshot, the leader reads the snapshot's metadata again to find the next entry to
//     send. kgs may send a newer state than raft asked for, and then updates the metadata (send.go). Test:
//     TestRaftContinuesAfterTheIndexInTheMetadata.
//   - A follower begins to install a snapshot by calling SnapshotStore.Create on raft's main loop. Appends run on
//     the same loop, so the log cannot change during that call. The transport uses that moment to refuse a snapshot
//     that the log already covers (redundant.go). Test: TestP1_ALateSnapshotIsNotInstalled in
//     test/cluster/membership.
//   - A follower does not check an append's previous entry if PrevLogEntry is 0. The transport sets the field
//     to 0 when a snapshot has replaced that entry, so that raft accepts the append (truncate.go). Test:
//     TestRaftComparesNoPreviousEntryAtIndexZero.
//   - If a follower's entry has a different term than the leader's entry at that index, raft drops the follower's
//     entry and all later ones. kgs needs that because it deletes a follower's log when it installs a snapshot, and
//     raft still believes that the deleted entries exist. So kgs shows raft a fake entry of term 0 right after the
//     snapshot. That term never matches, and raft drops the deleted entries too (truncate.go). Test:
//     TestP8_AStartAppliesNoEntryOfADeposedLeader in package cluster.
//   - When raft takes a snapshot, it calls FSMSnapshot.Release last. The transport waits for that call before
//     it installs a snapshot from the leader, so that the two never overlap (exclusive.go). Test:
//     TestRaftReleasesASnapshotLast.

// Log replication and linearizable reads are safe only while hashicorp/raft behaves as follows:
//
//   - After a successful append, the leader reads the request again to see which entries the follower now
//     has. So the transport can send fewer or more entries than raft asked for, if it updates the request
//     (parts.go). Test: TestRaftCountsOnlyTheEntriesLeftInARequest.
//   - If no heartbeat handler is set, heartbeats go to raft's main loop like other requests. The transport
//     sets none, because a handler could change the term while the main loop writes entries (transport.go).
//     Test: TestTransportHeartbeatsTakeTheConsumer.
//   - Raft raises CurrentTerm before it stores a vote in the new term. While raft waits for the disk, the transport
//     answers heartbeats in its place. It may do so only if the node has not voted in a later term than the
//     heartbeat's, and it reads CurrentTerm to find that out (elect.go). Test: TestRaftStoresAVoteInThreeSteps.
//   - When a follower rejects an append, the leader goes back through the follower's log one entry at a time, until
//     the logs match. So the leader asks about the follower's last applied entry before it overwrites that entry.
//     If the leader lacks the entry, for example because it was restored from an old disk image, the follower can
//     stop in time (fork.go). Test: TestP1_AnOutrunNodeKeepsItsLog in test/cluster/membership.

// Elections finish quickly only while hashicorp/raft behaves as follows. A change would not make them unsafe.
//
//   - Raft passes a vote request's Addr field through the transport's DecodePeer before it checks whether the
//     candidate is the current leader. The transport adds the candidate's identity to Addr, and removes it again in
//     DecodePeer. Without that call, a node would not recognize its own leader, and would refuse to re-elect it
//     (ballots.go). Test: TestAVoteBelongsToOneCandidacy.
//   - Raft obeys a heartbeat or a TimeoutNow request that names no sender. The transport makes up such requests to
//     start an election at once (elect.go). Test: TestACandidateStartsAnElectionWhenAsked.
//   - Raft ignores a heartbeat or a pre-vote request of term 0, so the transport can use both as dummy requests
//     (elect.go). A dummy pre-vote opens a connection to a peer ahead of an election. A dummy heartbeat lets the
//     transport wait for the local raft, which accepts a request only after it has finished its current work. Test:
//     TestRaftIgnoresTermZero.

// The transport relies on the following behavior of hashicorp/raft to save messages, and to tell followers
// how stale their state is. A change would not endanger the log.
//
//   - A heartbeat names no previous entry and no commit index. The transport recognizes heartbeats by that,
//     and in an idle cluster replaces them with empty appends, which do carry the commit index (idle.go).
//     Test: TestRaftSendsHeartbeatsWithoutIndexes.
//   - The leader ignores the Addr field in the answer to an append, so followers use the field to report their
//     heartbeat timeout. An idle leader sends fewer appends only to followers whose timeout is at least as long as
//     its own, because the others might start an election (idle.go). Test:
//     TestIdleFollowersGetOneAppendPerHeartbeat.
//   - A follower ignores an append's Leader field if Addr is set, so the transport puts its own information
//     there. It uses the field to warn that more entries may be committed than the append says (commit.go),
//     and to report the progress of a snapshot transfer (progress.go). Test: TestRaftIgnoresTheLeaderField.
//   - Raft puts at most 64 entries into an append. The transport takes an append of that size as a sign that
//     the follower lags, and adds more entries (parts.go). Test: TestADistantPeerCatchesUpInFewRoundTrips.

// Snapshot transfers and shutdowns rely on the following behavior of hashicorp/raft. A change could make them
// slow or make them fail, but would not endanger the log.
//
//   - When the leader sends a snapshot, raft hands the transport the very reader that SnapshotStore.Open
//     returned, and does not check the size that Open reported. Finding the size is slow, so Open normally
//     reports 0, and the transport asks the reader for the real size just before sending (send.go). Test:
//     TestP16_NewNodesNeedOneSlowSnapshot in package cluster.
//   - On the wire, a snapshot request begins with the byte 2. The receiver looks for that byte, because it
//     allows longer pauses in a snapshot than in other requests (receive.go). Test:
//     TestSnapshotsOnTheirWayIn.
//   - An incoming snapshot is an io.LimitedReader around the connection's bufio.Reader. The transport resets
//     the bufio.Reader to abandon a refused snapshot without reading the rest (receive.go). Test:
//     TestSnapshotsOnTheirWayIn.
//   - Raft copies an incoming snapshot into the SnapshotSink through the sink's ReadFrom method. kgs has
//     already received the snapshot into a file, so its ReadFrom renames that file instead of copying
//     (receive.go). Test: TestRaftFillsASinkThroughReadFrom.
//   - If raft shuts down while it restores a snapshot, it answers with ErrRaftShutdown. On that error, the
//     transport keeps the snapshot's file for the next start (receive.go). Test:
//     TestAStopDoesNotWaitForARestore in package cluster.
//   - Raft's futures have a field ShutdownCh, and stop waiting when that channel is closed. Package await
//     sets the field by reflection, so that a stopping node does not wait forever. Test:
//     TestCloseEndsTheRequestsThatRaftNeverAnswers.

// hashicorp/raft logs some normal events as errors, and logger.go recognizes them by their text. If the
// following texts change, the only harm is needless warnings:
//
//   - The leader logs "failed to get log" when it finds that a follower needs a snapshot. Test:
//     TestP16_NewNodesNeedOneSlowSnapshot in package cluster.
//   - Raft logs each failed call to a peer, for example as "failed to heartbeat to", even if the peer is only
//     restarting. Test: TestPlannedChangesLogNoWarning in test/cluster/membership.
