package chaos

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// longestBadDisk is the maximum time for which a disk is slow or failing.
const longestBadDisk = 5 * time.Second

// hungWithin is how soon writes must succeed again after the leader's disk hangs. The leader waits five
// seconds for its disk before it gives up.
const hungWithin = 10 * time.Second

const oracleHung = "P9 writes go on when the leader's disk hangs"

// tamper calls the function tamper for a node. It must succeed if noTamper has found no reason against it.
// It returns once the node has begun a sync, because the fault has no effect before.
func (r *run) tamper(n *proc.Node, inject string) (detach func()) {
	r.tb.Helper()
	log := filepath.Join(r.cluster.Dir, n.ID+".strace")
	end, err := tamper(n.Pid(), inject, log)
	if err != nil {
		r.tb.Fatalf("%s: %v", n.ID, err)
	}
	r.tb.Cleanup(end)
	r.within(writeWithin, n.ID+" to sync", func() (bool, string) {
		calls, err := os.ReadFile(log)
		return strings.Contains(string(calls), "sync("), fmt.Sprintf("the fault has had no effect (%v)", err)
	})
	return end
}

// slowDisk delays every sync of a node, but not long enough to count as hanging.
func slowDisk(r *run) []*proc.Node {
	victim := pick(r.random, r.cluster.Nodes)
	detach := r.tamper(victim, fmt.Sprintf("delay_enter=%d", r.between(50*time.Millisecond, 400*time.Millisecond).Microseconds()))
	r.pause(r.between(time.Second, r.longest(longestBadDisk)))
	detach()
	return nil
}

// hungDisk blocks the leader's disk completely, while its network works.
func hungDisk(r *run) []*proc.Node {
	leader := r.leader()
	r.deaths++
	r.burst()
	detach := r.tamper(leader, "delay_enter=600000000")
	since := time.Now()
	r.within(hungWithin, "another leader", func() (bool, string) {
		now := r.findLeader()
		return now != nil && now != leader, leader.ID + " leads with a disk that hangs"
	})
	r.writeWithin(busy*hungWithin, r.others(leader), oracleHung)
	r.healed(healedHung, since)
	r.pause(r.between(0, r.longest(longestBadDisk)))
	detach()
	r.revive(leader)
	return nil
}

// hungFollower blocks the disk of a follower. The others do not need it.
func hungFollower(r *run) []*proc.Node {
	victim := r.follower()
	detach := r.tamper(victim, "delay_enter=600000000")
	r.pause(r.between(time.Second, r.longest(2*longestBadDisk)))
	detach()
	r.revive(victim)
	return r.others(victim)
}

// failingLeader makes every sync of the leader fail for a while.
func failingLeader(r *run) []*proc.Node {
	leader := r.leader()
	r.deaths++
	r.failDisk(leader)
	return nil
}

// failingFollower makes every sync of a follower fail. The others do not need it.
func failingFollower(r *run) []*proc.Node {
	victim := r.follower()
	r.failDisk(victim)
	return r.others(victim)
}

func (r *run) failDisk(victim *proc.Node) {
	detach := r.tamper(victim, "error=EIO")
	r.write(r.others(victim), oracleDeath)
	r.pause(r.between(0, r.longest(longestBadDisk)))
	detach()
	r.revive(victim)
}

// endsWithin is the maximum time that a failed node takes to shut down.
const endsWithin = 30 * time.Second

func isReady(n *proc.Node) bool {
	response, err := plainClient.Get(n.URL + "/readyz")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// revive restarts a node if it has ended. A node may end, with a message, when it can
// no longer trust its files.
func (r *run) revive(n *proc.Node) {
	for end := time.Now().Add(endsWithin); n.Running(); time.Sleep(100 * time.Millisecond) {
		if isReady(n) || time.Now().After(end) {
			return
		}
	}
	words := lastWords(n)
	r.logf("%s ended by itself: %s", n.ID, words)
	if strings.HasPrefix(words, "panic: ") {
		r.violatef(oracleEnds, "%s panicked:\n%s", n.ID, n.Output)
	}
	n.Start()
}

// lastWords returns the reason why a node ended: its panic or the last line of its log.
func lastWords(n *proc.Node) string {
	said := strings.Split(strings.TrimSpace(n.Output.String()), "\n")
	for i := len(said) - 1; i >= 0 && !strings.Contains(said[i], "node is up"); i-- {
		if strings.HasPrefix(said[i], "panic: ") {
			return said[i]
		}
	}
	return said[len(said)-1]
}
