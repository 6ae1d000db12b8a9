#!/bin/sh
# Checks raft.pml with Spin. With all rules a complete search must find nothing, and without any one
# of them a violation. "check.sh RULE" only prints the history that goes wrong without that rule.
set -eu

chosen=${1:-}

fail() {
	echo "model: $*" >&2
	exit 1
}

for tool in spin gcc; do
	command -v "$tool" >/dev/null || fail "$tool is missing; on Debian: apt-get install spin gcc libc6-dev"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
cp "$(dirname "$0")/raft.pml" "$work"
cd "$work"

# search RULE searches within $bounds without that rule. It writes the file result, and the file
# steps, which is empty unless it has found an error.
search() {
	rm -f raft.pml.trail
	spin $bounds "-DWITHOUT=$1" -a raft.pml >result || fail "$(cat result)"

	# For searches this small, optimizing takes about as long as it saves.
	gcc -O0 -w -DSAFETY -DNOREDUCE -DNOFAIR -DNOCOMP -DMEMLIM=1024 -o pan pan.c
	./pan -n -w22 >result || fail "$(cat result)"

	: >steps
	if [ -f raft.pml.trail ]; then
		spin $bounds "-DWITHOUT=$1" -t -T -B raft.pml | sed -n '/^spin:/d; p; /^VIOLATED/q' >steps
	fi
}

# within TITLE BOUND... sets the bounds, and expects no violation with all rules.
within() {
	title=$1
	shift
	bounds=$(printf -- '-D%s ' "$@")
	if [ -n "$chosen" ]; then return; fi

	search nothing
	grep -q 'errors: 0$' result || fail "$title: all rules together are not enough$(echo && cat steps)"
	if grep -q 'too small\|not completed' result; then
		fail "$title: the search is incomplete$(echo && cat result)"
	fi
	echo "$title: no violation in $(awk '/states, stored/ { print $1 }' result) states"
}

# without RULE expects a violation within the same bounds.
without() {
	if [ -n "$chosen" ] && [ "$chosen" != "$1" ]; then return; fi

	search "$1"
	grep -q '^VIOLATED' steps || fail "$title: no violation without $1$(echo && cat result)"

	if [ -n "$chosen" ]; then
		cat steps
		exit
	fi
	printf '  without %-31s %s\n' "$1" "$(tail -n 1 steps)"
}

within "three nodes" IDS=3 FOUNDERS=3 NEW_DISKS=0 TERMS=3 ENTRIES=5 CHANGES=1 CHANGES_FROM=1 \
	UNSYNCED=1 SNAPSHOTS=1 OLDER_SNAPSHOTS=0 OLDER_CANDIDATES=0
without count_own_copy_once_synced
without commit_only_compared_entries
without vote_names_id
without refuse_snapshot_within_log

within "a fourth node" IDS=4 FOUNDERS=3 NEW_DISKS=0 TERMS=2 ENTRIES=4 CHANGES=2 CHANGES_FROM=1 \
	UNSYNCED=1 SNAPSHOTS=1 OLDER_SNAPSHOTS=0 OLDER_CANDIDATES=0
without vote_for_unlisted_longer_log
without drop_log_at_snapshot

within "a replaced disk" IDS=3 FOUNDERS=3 NEW_DISKS=1 TERMS=2 ENTRIES=6 CHANGES=2 CHANGES_FROM=1 \
	UNSYNCED=0 SNAPSHOTS=1 OLDER_SNAPSHOTS=0 OLDER_CANDIDATES=0
without admit_only_removed_id
without count_votes_of_listed_disk
without count_copies_of_listed_disk
without campaign_only_as_listed_disk
without vote_names_log_end

within "a replaced sole founder" IDS=2 FOUNDERS=1 NEW_DISKS=1 TERMS=3 ENTRIES=7 CHANGES=3 CHANGES_FROM=1 \
	UNSYNCED=1 SNAPSHOTS=1 OLDER_SNAPSHOTS=0 OLDER_CANDIDATES=0
without hide_sole_vote

within "older snapshots and candidates" IDS=3 FOUNDERS=3 NEW_DISKS=1 TERMS=2 ENTRIES=5 CHANGES=2 CHANGES_FROM=1 \
	UNSYNCED=0 SNAPSHOTS=1 OLDER_SNAPSHOTS=1 OLDER_CANDIDATES=1
without vote_only_as_listed_disk
without empty_disk_does_not_vote
without voter_compares_with_state
without candidate_compares_with_state

within "older snapshots" IDS=3 FOUNDERS=3 NEW_DISKS=1 TERMS=2 ENTRIES=5 CHANGES=2 CHANGES_FROM=1 \
	UNSYNCED=0 SNAPSHOTS=1 OLDER_SNAPSHOTS=1 OLDER_CANDIDATES=0
without compare_index_with_state
without compare_term_with_state

if [ -n "$chosen" ]; then fail "there is no rule $chosen; raft.pml lists them"; fi
