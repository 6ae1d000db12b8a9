/*
 * A model of raft as kgs runs it, for the model checker Spin, which tries every history of a small
 * cluster. It checks the rules of docs/raft.md, not the Go code, and only within small bounds.
 *
 * The searches of check.sh need Spin and gcc, and take 45 CPU seconds on a 2
 * GHz Xeon. With all rules, a complete search must find nothing. If any single rule is left out, a
 * search within the same bounds must find a violation. check.sh vote_names_id prints the
 * history that goes wrong without that rule. The searches also cover a fourth node, a node that is
 * replaced by an empty one with the same id, and an upgrade from 0.11.0 or older.
 *
 * The model checks these properties:
 *
 *   - A term has at most one leader. The leader has all committed entries, and its log is the log
 *     that it reported when it asked for votes.
 *   - A node applies only committed entries.
 *   - After a snapshot, two logs with the same entry still agree up to that entry.
 *   - If one node is down, a majority can elect a leader. The searches that replace a node do not
 *     check this.
 *
 * It assumes:
 *
 *   - The first log entry names the disk ids of the first nodes, the *founders*. A disk id is the
 *     random id of a data directory.
 *   - A leader counts a node's copy of an entry only if the leader's log lists that node's disk id.
 *   - A node that has stored its own uncommitted removal counts as down, because raft lets that
 *     node neither campaign nor vote for a candidate with a shorter log. For example, the leader n1
 *     of four voters removes n4, and dies when only n4 has that entry. n2 and n3 need three votes,
 *     so they must wait until n1 returns.
 *   - While a node of 0.11.0 or older could campaign, every replacement node was started with
 *     --join. If such a release formed the cluster, only entries after the first name disk ids. The
 *     nodes that vote or install a snapshot are upgraded.
 *
 * It leaves out:
 *
 *   - Pre-votes and reads. An election is one step, so the model cannot find a fault that needs
 *     something to happen during an election, such as a member list that reaches a candidate.
 *   - Larger histories. A search has at most four data directories, one reused node id, three
 *     terms, seven entries and three changes of voters, and no search reaches all of these bounds
 *     at once. check.sh has the bounds of each.
 *   - Time and heartbeats. A transfer of leadership is an ordinary election.
 *   - Failed or torn writes, and compaction. A crash loses only what the leader has not synced, and
 *     installing a snapshot is one step.
 *   - Entries that a snapshot has replaced, but that reappear after a restart. The real log deletes
 *     them from the disk only with the next append.
 *   - Connections and the handshake. The model only has conditions that say which node may receive
 *     messages from which, by their disk ids.
 *   - The formation of a cluster, forced recovery, restore, and the repair of a member list.
 *   - Keys and links. The simulation checks those, on the real code.
 *
 * Terms run one after the other. That loses no history: a node ignores messages of earlier terms,
 * so any history can be sorted by term without changing what a node sees. What a deposed leader
 * does late, it does here before the next election.
 *
 * There is no network either. Any disk may receive any part of what the leader has sent, at any
 * time in the term or never. That covers messages that are lost, late, repeated or cut.
 */

/* The rules. -DWITHOUT=name removes one. */
mtype = {
	nothing,

	count_own_copy_once_synced,
	commit_only_compared_entries,

	vote_for_unlisted_longer_log,
	vote_names_id,
	vote_names_log_end,

	refuse_snapshot_within_log,
	drop_log_at_snapshot,

	admit_only_removed_id,
	count_votes_of_listed_disk,
	count_copies_of_listed_disk,
	vote_only_as_listed_disk,
	empty_disk_does_not_vote,
	campaign_only_as_listed_disk,
	hide_sole_vote,

	/* These compare the end of a candidate's log with the last entry in a node's state. */
	voter_compares_with_state,
	candidate_compares_with_state,
	compare_index_with_state,
	compare_term_with_state
};

#ifndef WITHOUT
#define WITHOUT nothing
#endif
#define RULE(name) (WITHOUT != name)

/*
 * check.sh sets the bounds:
 *
 *   IDS               node ids, at most four
 *   FOUNDERS          how many of them are voters in entry 1
 *   NEW_DISKS         1 if a second disk wants id 0, else 0
 *   TERMS             terms with entries; the election after the last one is checked too
 *   ENTRIES           entries in a log
 *   CHANGES           changes of the voters in a log
 *   CHANGES_FROM      the first term with such changes
 *   UNSYNCED          entries that the leader may have sent but not synced
 *   SNAPSHOTS         disks at a time whose snapshot has left them in a state that appends cannot
 *   OLDER_SNAPSHOTS   1 if a snapshot may carry a later state than its label says
 *   OLDER_CANDIDATES  1 if candidates leave disks to the handshake, and compare only the index of
 *                     their log with their state
 */

/* Disks and ids. Each disk has the id of its number, except for the new one. */

#define DISKS     (IDS + NEW_DISKS)
#define NEW_DISK  IDS
#define REUSED_ID 0
#define ID(disk)  ((disk) == NEW_DISK -> REUSED_ID : (disk))

/* Sets of ids or disks are bit masks. */

#define ONLY(x)              (1 << (x))
#define HAS(set, x)          ((set) >> (x) & 1)
#define SIZE(set)            (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3))
#define IDS_OF(disks)        ((disks) & (ONLY(IDS) - 1) | HAS(disks, NEW_DISK) << REUSED_ID)
#define IS_MOST(disks, list) (2 * SIZE(IDS_OF(disks) & (list)) > SIZE(list))
#define MIN(a, b)            ((a) < (b) -> (a) : (b))

/*
 * An entry is its term, and the membership after it: the ids of the voters, and whether the new
 * disk has been admitted. A client's write repeats the membership of the entry before it.
 */

#define ENTRY(term, admitted, voters) ((term) << 5 | (admitted) << 4 | (voters))
#define TERM(entry)                   ((entry) >> 5)
#define ADMITTED(entry)               ((entry) >> 4 & 1)
#define VOTERS(entry)                 ((entry) & 15)

/* A log keeps the entries that its snapshot covers, so that the checks can read them. */
typedef Log {
	byte entry[ENTRIES + 1]; /* from index 1 */
	byte end
};

#define LAST(log)                log.entry[log.end]
#define HOLDS(log, other, index) (log.end >= (index) && TERM(log.entry[index]) == TERM(other.entry[index]))

/* A position is a term and an index. Positions compare as raft compares logs. */

#define POSITION(log, index) (TERM(log.entry[index]) << 4 | (index))
#define TERM_AT(position)    ((position) >> 4)
#define INDEX_AT(position)   ((position) & 15)

typedef Disk {
	Log  log;
	byte state;     /* the index of a received state, until the log has reached it */
	byte droppedEnd /* the position of a dropped log's end, while raft still reports it */
};

Disk disk[DISKS];
byte term;
byte leader;
Log  sent;      /* the leader's log, with the entries that it has not synced */
Log  committed; /* by any leader */

/* Scratch variables, which mean nothing between steps. */
hidden byte i, d, voter, rival, group, count, matched;
hidden byte logEnd[DISKS];  /* what each disk reports in an election */
hidden byte granted[DISKS]; /* by candidate, the disks that would give it their first vote */
hidden byte votes[DISKS];   /* by candidate, the disks whose votes it could count */
hidden byte winners;        /* the candidates for which those are a majority */

#define CHECK(property, holds) if :: (holds) :: else -> printf(property); assert(false) fi
#define WHEN(condition, action) if :: (condition) -> action :: else fi

/* What a node knows from its own state and log. */

#define LIST(node)            VOTERS(LAST(disk[node].log))
#define IS_EMPTY(node)        (disk[node].log.end == 0)
#define KNOWS_ADMISSION(node) (ADMITTED(LAST(disk[node].log)) || ADMITTED(committed.entry[disk[node].state]))
#define LISTS(node, other)    (ID(other) != REUSED_ID || KNOWS_ADMISSION(node) == ((other) == NEW_DISK))
#define LISTS_ANOTHER(node)   (!IS_EMPTY(node) && !LISTS(node, node))

#define REACHES_STATE(position, node) ( \
	(INDEX_AT(position) >= disk[node].state || !RULE(compare_index_with_state)) && \
	(TERM_AT(position) >= TERM(committed.entry[disk[node].state]) || !RULE(compare_term_with_state)))

/* Elections. */

#define MAY_ASK_FOR_VOTES(node) ( \
	(!LISTS_ANOTHER(node) || !RULE(campaign_only_as_listed_disk)) && \
	(REACHES_STATE(logEnd[node], node) || !RULE(candidate_compares_with_state) || \
		OLDER_CANDIDATES && INDEX_AT(logEnd[node]) >= disk[node].state))

/* An only voter asks nobody, so only hiding the list can stop it. */
#define CAMPAIGNS(node) (HAS(LIST(node), ID(node)) && \
	(MAY_ASK_FOR_VOTES(node) || SIZE(LIST(node)) == 1 && !RULE(hide_sole_vote)))

#define CONSIDERS(node, candidate) (IS_EMPTY(node) || HAS(LIST(node), ID(candidate)) || \
	logEnd[candidate] > logEnd[node] && RULE(vote_for_unlisted_longer_log))

/*
 * Only a node that was started with --join knows that it is no founder, and withholds the vote of
 * its empty disk. The model assumes that beside older candidates, and nowhere else.
 */
#define JOINS OLDER_CANDIDATES

#define GRANTS(node, candidate) (CONSIDERS(node, candidate) && logEnd[candidate] >= logEnd[node] && \
	(!LISTS_ANOTHER(node) || !RULE(vote_only_as_listed_disk)) && \
	(!IS_EMPTY(node) || !JOINS || !RULE(empty_disk_does_not_vote)) && \
	(REACHES_STATE(logEnd[candidate], node) || !RULE(voter_compares_with_state)))

/* A vote that names no id names an address, which any two candidates may have in turn. */
#define SAME_NAME(a, b) (!RULE(vote_names_id) || \
	ID(a) == ID(b) && (logEnd[a] == logEnd[b] || !RULE(vote_names_log_end)))

/* The handshake keeps an older candidate from an unlisted disk only while that is empty. */
#define COUNTS_VOTE(candidate, node) (ID(node) != ID(candidate) && (LISTS(candidate, node) || \
	!RULE(count_votes_of_listed_disk) || OLDER_CANDIDATES && node == NEW_DISK && !IS_EMPTY(node)))

/* pollVoters finds out who could win the next term, and with which votes. */
inline pollVoters() {
	for (d : 0 .. DISKS - 1) {
		logEnd[d] = (disk[d].droppedEnd != 0 -> disk[d].droppedEnd : POSITION(disk[d].log, disk[d].log.end))
	}

	for (d : 0 .. DISKS - 1) {
		granted[d] = 0;
		if
		:: CAMPAIGNS(d) ->
			for (voter : 0 .. DISKS - 1) {
				WHEN(voter == d || GRANTS(voter, d), granted[d] = granted[d] | ONLY(voter))
			}
		:: else
		fi
	}

	winners = 0;
	for (d : 0 .. DISKS - 1) {
		votes[d] = 0;
		if
		:: granted[d] != 0 ->
			/* Raft repeats a stored vote for the same name, without comparing logs. */
			group = 0;
			for (rival : 0 .. DISKS - 1) {
				WHEN(SAME_NAME(d, rival), group = group | granted[rival])
			}

			for (voter : 0 .. DISKS - 1) {
				WHEN(voter == d || HAS(group, voter) && CONSIDERS(voter, d) && COUNTS_VOTE(d, voter),
					votes[d] = votes[d] | ONLY(voter))
			}
			WHEN(IS_MOST(votes[d], LIST(d)), winners = winners | ONLY(d))
		:: else
		fi
	}
}

/* No two candidates can divide the voters so that both win. */
inline checkOneLeader(a, b) {
	CHECK("VIOLATED: one leader per term\n", !SAME_NAME(a, b));
	for (group : 0 .. ONLY(DISKS) - 1) {
		CHECK("VIOLATED: one leader per term\n", !HAS(group, a) || HAS(group, b) ||
			!IS_MOST(votes[a] & group, LIST(a)) || !IS_MOST(votes[b] & ~group, LIST(b)))
	}
}

inline checkWinners() {
	for (d : 0 .. DISKS - 1) {
		if
		:: HAS(winners, d) ->
			for (rival : 0 .. d - 1) {
				WHEN(HAS(winners, rival), checkOneLeader(d, rival))
			}
			CHECK("VIOLATED: a leader has all committed entries\n", HOLDS(disk[d].log, committed, committed.end));
			CHECK("VIOLATED: a leader has the log that it reported\n", disk[d].droppedEnd == 0)
		:: else
		fi
	}
}

/*
 * A node that has stored its own removal does not campaign, and refuses shorter logs. If only it and
 * a dead leader have that entry, the others may have to wait for that leader. Raft is like that, and
 * nothing is lost, so checkProgress counts such a node as down.
 */
#define IS_LEAVING(node) (!HAS(LIST(node), node) && !HOLDS(committed, disk[node].log, disk[node].log.end))

/*
 * If one node is down, the others can elect a leader, provided that they are a majority of the
 * committed list and of each later one. The model promotes a new disk before it has caught up,
 * which kgs does not, so this only holds without one.
 */
inline checkProgress() {
	for (voter : 0 .. DISKS - 1) {
		group = ~ONLY(voter) & (ONLY(DISKS) - 1);
		for (d : 0 .. DISKS - 1) {
			WHEN(IS_LEAVING(d), group = group & ~ONLY(d))
		}

		matched = IS_MOST(group, VOTERS(LAST(committed)));
		count = 0;
		for (d : 0 .. DISKS - 1) {
			matched = matched && (HOLDS(committed, disk[d].log, disk[d].log.end) || IS_MOST(group, LIST(d)));
			count = count + (d != voter && IS_MOST(votes[d] & group, LIST(d)))
		}
		CHECK("VIOLATED: a majority can elect a leader\n", !matched || count > 0)
	}
}

inline lead(node) {
	term++;
	leader = node;
	d_step {
		for (i : 1 .. ENTRIES) {
			sent.entry[i] = disk[node].log.entry[i]
		}
		sent.end = disk[node].log.end
	}
	printf("disk %d leads term %d\n", node, term)
}

/* The leader. */

#define OWN_LOG  disk[leader].log
#define HAS_ROOM (sent.end < ENTRIES)

#define COUNTS_COPY(node) (node == leader || \
	ID(node) != ID(leader) && (LISTS(leader, node) || !RULE(count_copies_of_listed_disk)))

/* commit commits all that it can. A leader that waits longer has no more choices than this one. */
inline commit() {
	for (i : committed.end + 1 .. (RULE(count_own_copy_once_synced) -> OWN_LOG.end : sent.end)) {
		group = ONLY(leader);
		for (d : 0 .. DISKS - 1) {
			WHEN(HOLDS(disk[d].log, sent, i) && COUNTS_COPY(d), group = group | ONLY(d))
		}

		if
		:: TERM(sent.entry[i]) == term && IS_MOST(group, LIST(leader)) ->
			for (count : committed.end + 1 .. i) {
				committed.entry[count] = sent.entry[count]
			}
			committed.end = i;
			printf("  entry %d is committed\n", i)
		:: else
		fi
	}
}

inline sync() {
	OWN_LOG.end++;
	OWN_LOG.entry[OWN_LOG.end] = sent.entry[OWN_LOG.end];
	printf("the leader syncs entry %d\n", OWN_LOG.end);
	commit()
}

/* propose sends an entry, and syncs the oldest one if more than unsynced would be waiting. */
inline propose(admitted, voters, unsynced) {
	sent.entry[sent.end + 1] = ENTRY(term, admitted, voters);
	sent.end++;
	WHEN(sent.end - OWN_LOG.end > unsynced, sync());
	commit()
}

/* Raft changes one voter at a time, once the last change and an entry of this term are committed. */
#define MAY_CHANGE(id) (HAS_ROOM && term >= CHANGES_FROM && sent.end == OWN_LOG.end && id != ID(leader) && \
	TERM(LAST(committed)) == term && VOTERS(LAST(committed)) == VOTERS(LAST(sent)) && \
	(HAS(LIST(leader), id) || id >= FOUNDERS || id == REUSED_ID && ADMITTED(LAST(committed))))

/* A member list is synced before it is sent. */
inline change(id) {
	count = 0;
	for (i : 2 .. sent.end) {
		count = count + (VOTERS(sent.entry[i]) != VOTERS(sent.entry[i - 1]))
	}

	if
	:: count < CHANGES ->
		if
		:: HAS(LIST(leader), id) -> printf("entry %d removes id %d\n", sent.end + 1, id)
		:: else -> printf("entry %d adds id %d\n", sent.end + 1, id)
		fi;
		propose(ADMITTED(LAST(sent)), LIST(leader) ^ ONLY(id), 0)
	:: else
	fi
}

#define MAY_ADMIT (HAS_ROOM && !ADMITTED(LAST(sent)) && ID(leader) != REUSED_ID && \
	(!HAS(VOTERS(LAST(committed)), REUSED_ID) || !RULE(admit_only_removed_id)))

/* Followers. */

/* The handshake keeps the new disk from a leader that has not admitted it. The old disk hears on. */
#define HEARS(node) (node != leader && (node != NEW_DISK || KNOWS_ADMISSION(leader)))

inline endLogAt(node, index) {
	for (i : index + 1 .. ENTRIES) {
		disk[node].log.entry[i] = 0
	}
	disk[node].log.end = index
}

/* Once the log has reached a received state, raft's own comparison of logs is what matters. */
inline forgetState(node) {
	WHEN(disk[node].droppedEnd == 0 && disk[node].log.end >= disk[node].state, disk[node].state = 0)
}

inline checkLogsMatch(node) {
	for (d : 0 .. DISKS - 1) {
		for (i : 2 .. disk[node].log.end) {
			CHECK("VIOLATED: logs match\n", !HOLDS(disk[d].log, disk[node].log, i) ||
				disk[d].log.entry[i] == disk[node].log.entry[i] && HOLDS(disk[d].log, disk[node].log, i - 1))
		}
	}
}

/* compare sets matched to the last index at which the node's log agrees with the leader's. */
inline compare(node) {
	matched = MIN(disk[node].log.end, sent.end);
	do
	:: HOLDS(disk[node].log, sent, matched) -> break
	:: else -> matched--
	od
}

/* An append that was cut can end anywhere, and still carries the leader's commit index. */
inline checkApplied(node) {
	i = MIN(committed.end, (RULE(commit_only_compared_entries) -> matched : disk[node].log.end));
	CHECK("VIOLATED: only committed entries are applied\n", HOLDS(disk[node].log, committed, i))
}

inline append(node) {
	compare(node);
	checkApplied(node);

	if
	:: matched < sent.end ->
		endLogAt(node, matched + 1);
		disk[node].log.entry[matched + 1] = sent.entry[matched + 1];
		disk[node].droppedEnd = 0;
		forgetState(node);
		printf("disk %d stores entry %d\n", node, matched + 1);
		commit()
	:: else
	fi
}

/* install takes a snapshot with the index, term and list of label, and the state at carried. */
inline install(node, label, carried) {
	printf("disk %d installs a snapshot labelled %d, with the state at %d\n", node, label, carried);
	WHEN(disk[node].droppedEnd == 0, disk[node].droppedEnd = POSITION(disk[node].log, disk[node].log.end));
	WHEN(INDEX_AT(disk[node].droppedEnd) < label, disk[node].droppedEnd = 0);

	WHEN(RULE(drop_log_at_snapshot) || disk[node].log.end < label, endLogAt(node, label));
	for (i : 1 .. label) {
		disk[node].log.entry[i] = committed.entry[i]
	}
	disk[node].state = carried;
	forgetState(node);
	checkLogsMatch(node)
}

#define HAS_STATE(node) ((node) < DISKS && disk[(node) % DISKS].state != 0)
#define MAY_INSTALL(node) (HAS_STATE(node) || \
	HAS_STATE(0) + HAS_STATE(1) + HAS_STATE(2) + HAS_STATE(3) + HAS_STATE(4) < SNAPSHOTS)
#define ACCEPTS(node, label) (!HOLDS(disk[node].log, committed, label) || !RULE(refuse_snapshot_within_log))

/* Each disk runs one process. A crash is a pause, except for what restart forgets. */
proctype member(byte me) {
	byte label, carried;

end:	do
	:: d_step {
		HEARS(me) ->
		append(me);
		skip
	}
	:: atomic {
		HEARS(me) && MAY_INSTALL(me) && ACCEPTS(me, committed.end) ->
		label = committed.end;
		do
		:: label > 1 && ACCEPTS(me, label - 1) -> label--
		:: break
		od;
		select (carried : label .. (OLDER_SNAPSHOTS -> committed.end : label));
		skip; /* Spin lets no loop end at a d_step */
		d_step {
			install(me, label, carried);
			label = 0;
			carried = 0
		}
	}
	:: d_step {
		disk[me].droppedEnd != 0 ->
		printf("disk %d restarts\n", me);
		disk[me].droppedEnd = 0;
		forgetState(me);
		skip
	}
	:: d_step {
		me < IDS && MAY_CHANGE(me) ->
		change(me);
		skip
	}
	:: d_step {
		me == NEW_DISK && MAY_ADMIT ->
		printf("entry %d admits disk %d for id %d\n", sent.end + 1, NEW_DISK, REUSED_ID);
		propose(1, VOTERS(LAST(sent)), UNSYNCED);
		skip
	}
	od
}

init {
	byte candidates, winner;

	/* The founders differ only in whether their id is reused, so one of the first two leads. */
	atomic {
		d_step {
			committed.entry[1] = ENTRY(1, 0, ONLY(FOUNDERS) - 1);
			committed.end = 1;
			for (d : 0 .. IDS - 1) {
				disk[d].log.entry[1] = committed.entry[1];
				disk[d].log.end = 1
			}
			skip
		}
		select (winner : 0 .. MIN(NEW_DISKS, FOUNDERS - 1));
		lead(winner);
		winner = 0;
		for (candidates : 0 .. DISKS - 1) {
			run member(candidates)
		}
		candidates = 0
	}

end:	do
	:: d_step {
		HAS_ROOM ->
		printf("entry %d is a write\n", sent.end + 1);
		propose(ADMITTED(LAST(sent)), VOTERS(LAST(sent)), UNSYNCED);
		skip
	}
	:: d_step {
		OWN_LOG.end < sent.end ->
		sync();
		skip
	}
	:: atomic {
		d_step {
			pollVoters();
			checkWinners();
			WHEN(NEW_DISKS == 0, checkProgress());
			candidates = (term < TERMS -> winners : 0)
		}
		if
		:: candidates != 0 ->
			select (winner : 0 .. DISKS - 1);
			WHEN(HAS(candidates, winner), lead(winner));
			candidates = 0;
			winner = 0
		:: else
		fi
	}
	od
}
