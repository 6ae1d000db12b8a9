// Package raftnet is raft's network transport. It works around faults in hashicorp/raft
// (docs/testing/hazards.md), pipelines entries to followers while the leader writes them, and
// sends snapshots without slowing down clients.
//
// The transport differs from raft's own in these ways:
//
//   - Heartbeats go through raft's main loop, not through its fast path (transport.go).
//   - An idle follower gets only one message per heartbeat (idle.go).
//   - Large appends are split, and small ones are extended (parts.go).
//   - Entries for an unreachable peer wait until the peer is back (away.go).
//   - The leader retains the log that a follower needs after a snapshot (retention.go).
//   - The transport tracks whether a majority still follows this leader, for linearizable reads (quorum.go).
//   - A leader that lacks an applied entry cannot overwrite the log (fork.go).
//
// docs/raft.md explains why the departures keep raft safe. In this package, an append is an AppendEntries
// request, and a member list is what raft calls a configuration.
//
// # Internals of raft
//
// kgs relies on the following behavior of hashicorp/raft v1.7.3, which its API does not promise.
// Before you change that version, compare raft's changes with this table, and run the tests of
// this package and of package await. Add a row if you come to rely on more.
//
// The safety of elections depends on these:
//
//	WHAT RAFT DOES                      WHY KGS NEEDS IT                    TEST THAT FAILS IF IT CHANGES
//
//	Raft admits a candidate by its ID,  A new voter gets the id of a known  TestRaftAdmitsByIDAndVotesByAddress
//	but stores the vote by its Addr.    one (candidates.go), and Addr gets
//	                                    the exact candidacy (ballots.go).
//
//	A follower decodes a member list    The entry is altered in between,    TestRaftAdoptsMembersAfterStoringThem
//	after it has stored the entry.      to hide an old vote (joiners.go).
//
//	A follower stores a member list     Connections are checked again in    TestRaftAdoptsMembersAfterStoringThem
//	before it dials by it.              between (mux/bind.go).
//
//	A candidate computes its majority   A new list must end that election   TestRaftCountsVotesByItsListBeforeThePreVote
//	once, before the pre-vote.          (forfeit.go).
//
//	The bootstrap stores the first      Package identity adds the disk ids  TestP1_AClusterIsNotFormedAgainWithAnEmptiedFounder
//	entry with StoreLog.                of the founders to it.              in test/cluster/membership
//
//	A vote is three writes, with known  Package raftlog combines them, so   TestRaftStoresAVoteInThreeSteps
//	keys and in a known order.          that no crash splits a vote.
//
// The safety of snapshots depends on these:
//
//	WHAT RAFT DOES                      WHY KGS NEEDS IT                    TEST THAT FAILS IF IT CHANGES
//
//	The leader reads a snapshot's       It must continue after the state    TestRaftContinuesAfterTheIndexInTheMetadata
//	metadata again after sending it.    that was sent (send.go).
//
//	An installation begins with Create, A node refuses a snapshot there     TestP1_ALateSnapshotIsNotInstalled
//	on the main loop.                   (redundant.go).                     in test/cluster/membership
//
//	A follower compares no previous     Entries that follow a snapshot      TestRaftComparesNoPreviousEntryAtIndexZero
//	entry if its index is 0.            must be accepted (truncate.go).
//
//	A follower replaces its entries     A placeholder makes it forget       TestP8_AStartAppliesNoEntryOfADeposedLeader
//	from the first of another term on.  deleted entries (truncate.go).      in package cluster
//
//	Raft releases its snapshot only     A received snapshot waits for that  TestRaftReleasesASnapshotLast
//	after it has recorded it.           (exclusive.go).
//
// The safety of entries, heartbeats and reads depends on these:
//
//	WHAT RAFT DOES                      WHY KGS NEEDS IT                    TEST THAT FAILS IF IT CHANGES
//
//	After an append, raft reads from    Appends are shortened and extended  TestRaftCountsOnlyTheEntriesLeftInARequest
//	the request what was sent.          in place (parts.go).
//
//	Without a handler, heartbeats       Only raft's main loop may change    TestTransportHeartbeatsTakeTheConsumer
//	arrive like other requests.         the term (transport.go).
//
//	Raft publishes a term before it     Heartbeats are answered in raft's   TestRaftStoresAVoteInThreeSteps
//	stores a vote in it.                place while it writes (elect.go).
//
//	After a rejected append, a leader   The follower sees the conflict at   TestP1_AnOutrunNodeKeepsItsLog
//	steps back one entry at a time.     its applied entry first (fork.go).  in test/cluster/membership
//
// These only affect progress, and the age that local reads report:
//
//	WHAT RAFT DOES                      WHY KGS NEEDS IT                    TEST THAT FAILS IF IT CHANGES
//
//	Raft decodes a candidate to compare A former leader gets its votes at   TestAVoteBelongsToOneCandidacy
//	it with its leader.                 once (ballots.go).
//
//	A heartbeat has no previous entry   A parked append is sent in its      TestRaftSendsHeartbeatsWithoutIndexes
//	and no commit index.                place (idle.go).
//
//	The leader does not read Addr in    It carries the follower's           TestIdleFollowersGetOneAppendPerHeartbeat
//	the answer to an append.            heartbeat timeout (idle.go).
//
//	A follower does not read Leader if  It marks an append whose commit     TestRaftIgnoresTheLeaderField
//	the header has Addr.                index is partial (commit.go), and
//	                                    carries progress (progress.go).
//
//	A full append has 64 entries.       Only full appends are extended      TestADistantPeerCatchesUpInFewRoundTrips
//	                                    (parts.go).
//
//	Raft obeys a heartbeat and a        They start an election at once      TestACandidateStartsAnElectionWhenAsked
//	TimeoutNow without a sender.        (elect.go).
//
//	A heartbeat or a pre-vote of term   They wait for the main loop, and    TestRaftIgnoresTermZero
//	0 changes nothing.                  open a connection (elect.go).
//
//	Raft fills a snapshot's sink        The sink takes over a file that     TestRaftFillsASinkThroughReadFrom
//	through ReadFrom.                   has arrived before (receive.go).
//
//	A snapshot's stream is a            A refused snapshot is not read to   TestSnapshotsOnTheirWayIn
//	LimitedReader on a bufio.Reader.    its end (receive.go).
//
//	A request with a snapshot begins    It may pause for longer than others TestSnapshotsOnTheirWayIn
//	with the byte 2.                    (receive.go).
//
//	The leader passes a snapshot's      The transport measures the stream   TestP16_NewNodesNeedOneSlowSnapshot
//	stream on, and ignores its size.    (send.go).                          in package cluster
//
//	At a shutdown, raft ends a restore  The snapshot's file then stays for  TestAStopDoesNotWaitForARestore
//	with ErrRaftShutdown.               the next start (receive.go).        in package cluster
//
//	A future has the field ShutdownCh.  Package await sets it by            TestCloseEndsTheRequestsThatRaftNeverAnswers
//	                                    reflection, to end a wait.
//
// These only affect what is logged:
//
//	WHAT RAFT DOES                      WHY KGS NEEDS IT                    TEST THAT FAILS IF IT CHANGES
//
//	Raft logs "failed to get log"       That is no warning, so the logger   TestP16_NewNodesNeedOneSlowSnapshot
//	before it sends a snapshot.         looks for the words (logger.go).    in package cluster
//
//	Raft logs each failed call as an    The logger looks for these words    TestPlannedChangesLogNoWarning
//	error.                              too (logger.go).                    in test/cluster/membership
package raftnet
