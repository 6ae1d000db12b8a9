package chaos

import (
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// fault is one class of faults.
type fault struct {
	class string
	// takes is the typical duration until the cluster has recovered.
	takes time.Duration
	// missing returns the reason why this machine cannot inject the fault, or "". If
	// it is nil, any machine can.
	missing func(*run) string
	// calm is set if the fault does not concern the leader, so no election may follow.
	calm bool
	// strike injects the fault and repairs it, in the test's goroutine. It returns the nodes whose clients
	// must not have seen any error from just before the fault until the cluster has recovered.
	strike func(*run) (undisturbed []*proc.Node)
}

// faults contains all classes.
var faults = []fault{
	{class: "kill -9 of the leader", takes: 2 * time.Second, strike: killLeader},
	{class: "kill -9 of a follower", takes: time.Second, calm: true, strike: killFollower},
	{class: "kill -9 of a majority", takes: 3 * time.Second, strike: killMajority},
	{class: "kill -9 of all", takes: 2 * time.Second, strike: killAll},
	{class: "end of all, a majority comes back", takes: 5 * time.Second, strike: outage},
	{class: "end of all after a disk was replaced", takes: 10 * time.Second, strike: outageAfterReplacement},
	{class: "end of all, a node is emptied", takes: 8 * time.Second, strike: emptied},
	{class: "a revoked token after a restart", takes: 8 * time.Second, strike: revoked},
	{class: "SIGTERM of a node", takes: 2 * time.Second, strike: terminate},
	{class: "SIGSTOP of the leader", takes: 6 * time.Second, strike: freezeLeader},
	{class: "SIGSTOP of a follower", takes: 4 * time.Second, calm: true, strike: freezeFollower},
	{class: "transfer of leadership", takes: time.Second, strike: transfer},
	{class: "rolling restart", takes: 5 * time.Second, strike: rollingRestart},
	{class: "replacement of every node", takes: 15 * time.Second, strike: replaceAll},

	{class: "leader cut off", takes: 5 * time.Second, missing: noNetwork, strike: isolateLeader},
	{class: "follower cut off", takes: 5 * time.Second, missing: noNetwork, calm: true, strike: isolateFollower},
	{class: "leader cut off one way", takes: 5 * time.Second, missing: noNetwork, strike: cutOneWay},
	{class: "leader and follower cut apart", takes: 5 * time.Second, missing: noNetwork, calm: true, strike: cutPair},
	{class: "flapping wire of the leader", takes: 5 * time.Second, missing: noNetwork, strike: flap},
	{class: "wire of a node pulled", takes: 5 * time.Second, missing: noNetwork, strike: unplug},

	{class: "slow disk", takes: 4 * time.Second, missing: noTamper, calm: true, strike: slowDisk},
	{class: "hung disk of the leader", takes: 12 * time.Second, missing: noTamper, strike: hungDisk},
	{class: "hung disk of a follower", takes: 8 * time.Second, missing: noTamper, calm: true, strike: hungFollower},
	{class: "failing disk of the leader", takes: 5 * time.Second, missing: noTamper, strike: failingLeader},
	{
		class:   "failing disk of a follower",
		takes:   5 * time.Second,
		missing: noTamper,
		calm:    true,
		strike:  failingFollower,
	},

	{class: "full disk of the leader", takes: 8 * time.Second, missing: noSmallDisk, strike: fillLeader},
	{class: "full disk of a follower", takes: 8 * time.Second, missing: noSmallDisk, calm: true, strike: fillFollower},
	{class: "full disks of all nodes", takes: 12 * time.Second, missing: noSmallDisk, strike: fillAll},

	{class: "backup and restore", takes: 8 * time.Second, missing: noBackup, strike: restoreBackup},
}
