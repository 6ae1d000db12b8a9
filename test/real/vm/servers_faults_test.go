//go:build linux

package vm

import (
	"strconv"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// formerStartLimit is the number of starts after which systemd gave up with the unit of 0.11.0.
const formerStartLimit = 20

// cutPowerOf kills servers at the same moment, after writes that only a sync can have saved.
func (s *site) cutPowerOf(servers ...*server) {
	for _, v := range servers {
		s.console(v).run(stopWriteback)
	}
	s.awaitWrites()

	for _, v := range servers {
		check.NoError(s.t, v.qemu.Process.Kill())
	}
	for _, v := range servers {
		v.cutPower()
	}
}

func testLeaderLosesPower(s *site) {
	v := s.leader()
	s.cutPowerOf(v)
	s.awaitWrites()
	s.bootServers(v)
}

func testAllLosePower(s *site) {
	s.cutPowerOf(s.servers...)
	s.bootServers(s.servers...)
	s.awaitHealth()

	// Take as many keys again, to meet any that the cluster has forgotten.
	issued, _ := s.ledger.copy()
	for range len(issued)/1000 + 1 {
		taken, err := s.api.Take(s.t.Context(), "", 1000)
		check.NoError(s.t, err)
		s.ledger.record("", taken.Keys...)
	}
}

func testReboot(s *site) {
	v := s.leader()
	_, err := v.input.WriteString("systemctl reboot\n") // the shell may not live to answer
	check.NoError(s.t, err)
	s.awaitShutdown(v)
	s.awaitWrites()

	s.bootServers(v)
	s.console(v).expect("journalctl --boot -1 --unit kgs --lines 5", "kgs.service: Deactivated successfully")
}

// The leader's clock stops too, so it wakes up without knowing that any time has passed.
func testPause(s *site) {
	v := s.leader()
	direct := s.newClient(v)
	s.monitor(v, pause)
	time.Sleep(time.Minute)
	s.awaitWrites()

	s.monitor(v, resume)
	_, err := s.ledger.use(s.t.Context(), direct)
	check.NoError(s.t, err)

	s.awaitRefusal("kgs status --check", "KgsClockWrong")
	s.setClock(v, 0)
}

// The leader hands over. If it had moved the cluster's clock, the status would keep failing with KgsClusterClockAhead.
func testClockJump(s *site) {
	for _, offset := range []time.Duration{time.Hour, -time.Hour} {
		v := s.leader()
		s.setClock(v, offset)
		s.awaitRefusal("kgs status --check", `(?s)follower +https://`+v.ip+`.*KgsClockWrong`)
		s.awaitWrites()

		s.setClock(v, 0)
		s.awaitHealth()
	}
}

// The node's certificate is not valid yet.
func testBootInPast(s *site) {
	v := s.follower()
	s.cutPowerOf(v)
	s.powerOn(v, "-rtc", "base=2019-01-01")
	v.awaitShell(s.t)

	s.awaitManyStarts(v)
	s.console(v).expect("journalctl --boot --unit kgs", "kgs serve: .*clock")
	s.setClock(v, 0)
}

func testPulledCable(s *site) {
	v := s.leader()
	s.monitor(v, pullCable)
	s.console(v).await(`test -z "$(ip -4 address show eth0)"`)
	s.awaitWrites()
	s.awaitRefusal("kgs status --check", v.ip+`:9080 +no`)

	s.monitor(v, plugCable)
}

// The server has no address to listen on.
func testBootWithoutCable(s *site) {
	v := s.follower()
	s.cutPowerOf(v)
	s.powerOn(v, "-S") // paused
	s.monitor(v, pullCable)
	s.monitor(v, resume)
	v.awaitShell(s.t)

	s.awaitManyStarts(v)
	s.console(v).expect("journalctl --boot --unit kgs", "this machine does not have that address")
	s.monitor(v, plugCable)
}

// awaitManyStarts waits while a node exits at each start. systemd must not give up.
func (s *site) awaitManyStarts(v *server) {
	s.t.Helper()
	s.t.Log("until systemd has restarted the node more than", formerStartLimit, "times")
	s.until(func() (bool, string) {
		time.Sleep(5 * time.Second) // systemctl takes time from the starts
		out, err := v.shell(restarts)
		check.NoError(s.t, err)
		count, err := strconv.Atoi(out)
		check.NoError(s.t, err)

		if _, err := v.shell("systemctl is-failed kgs"); err == nil {
			s.t.Fatalf("systemd has given up on the node of %s after %d restarts", v.name, count)
		}
		return count > formerStartLimit, out + " restarts"
	})
}

// The old connections live on, so the cluster still works.
func testFirewall(s *site) {
	v := s.follower()
	for _, peer := range s.servers {
		s.admin("ssh root@" + v.ip + " ufw delete allow proto tcp from " + peer.ip + " to any port 9080")
	}
	s.awaitRefusal("kgs status --check", "(?s)9080.*firewall")
	s.awaitRefusal("kgs cluster check", "9080.*firewall")
	s.awaitWrites()

	s.openPorts(v)
}
