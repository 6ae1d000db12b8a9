//go:build linux

package vm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// site is three servers on one switch. The admin and the client are outside.
type site struct {
	*guest            // only the client; it has no machine
	home    string    // has the admin's folders kgs and kgs-admin
	servers []*server // of n1, n2 and n3
	built   int       // how many servers there have been
}

// isolateServers builds all that needs the network, and then runs testServers without one.
func isolateServers(t *testing.T) {
	home := t.TempDir()
	serverImage(t)
	buildAsPrinted(t, home)
	if !t.Run("guide", func(t *testing.T) { installClients(t, home) }) { // only that history needs them
		return
	}

	// The guide's program in Go needs the user's modules and toolchain.
	env := []string{"TMPDIR=" + home}
	for _, name := range []string{"GOPATH", "GOMODCACHE", "GOCACHE", "GOFLAGS", "GOTOOLCHAIN", "CGO_ENABLED"} {
		value, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
		check.NoError(t, err)
		env = append(env, name+"="+strings.TrimSpace(string(value)))
	}
	runIsolated(t, home, env...)
}

// testServers follows docs/install.md on three machines, each with its own kernel, disk and clock.
// After the installation, each history can run alone.
//
// A client takes keys and creates links during each history. It may retry, but no call may fail. Afterwards the
// status must pass, no key may have come twice, and each node's own copy must have every link.
func testServers(t *testing.T) {
	checkIsolation(t)
	s := &site{
		guest: &guest{t: t, ledger: &ledger{urls: map[string]string{}}},
		home:  os.Getenv(isolatedDirVariable),
	}
	defer s.explainFailure()

	onHost(t, s.home, bridge)
	s.servers = []*server{s.newServer(1), s.newServer(2), s.newServer(3)}
	s.bootServers(s.servers...)
	s.installAsPrinted()

	for _, history := range []struct {
		name string
		run  func(*site)
	}{
		{"guide", testRestOfGuide},
		{"power-cut-leader", testLeaderLosesPower},
		{"power-cut-all", testAllLosePower},
		{"reboot", testReboot},
		{"pause", testPause},
		{"clock-jump", testClockJump},
		{"boot-in-past", testBootInPast},
		{"pulled-cable", testPulledCable},
		{"boot-without-cable", testBootWithoutCable},
		{"firewall", testFirewall},
		{"same-address", testNewMachineAtSameAddress},
		{"new-address", testNewMachineAtNewAddress}, // last, because the others use the guide's addresses
	} {
		passed := t.Run(history.name, func(t *testing.T) {
			s.t = t
			s.api = s.newClient(s.servers...)
			s.underSteadyLoad(history.run)
			s.checkRepeats()
			s.checkOwnCopies()
		})
		s.t = t
		if !passed {
			return
		}
	}
}

// explainFailure logs the status and the journals if the test has failed.
func (s *site) explainFailure() {
	if !s.t.Failed() {
		return
	}

	s.t.Log(s.tryAsAdmin("kgs status"))
	for _, v := range s.servers {
		if v.qemu != nil {
			journal, err := v.shell("journalctl --unit kgs --lines 50")
			s.t.Log(journal, err)
		}
	}
	pauseOnRequest(s.t, s.adminDir())
}

// newClient returns a client that knows only these servers.
func (s *site) newClient(servers ...*server) *client.Client {
	s.t.Helper()
	token, err := s.tryAsAdmin("cat admin.token")
	check.NoError(s.t, err)
	ca, err := s.tryAsAdmin("cat tls/ca.crt")
	check.NoError(s.t, err)

	config := client.Config{Token: token, TLS: &tls.Config{RootCAs: x509.NewCertPool()}, Timeout: patience}
	config.TLS.RootCAs.AppendCertsFromPEM([]byte(ca))
	for _, v := range servers {
		config.Addrs = append(config.Addrs, "https://"+v.ip+":8080")
	}

	api, err := client.New(config)
	check.NoError(s.t, err)
	s.t.Cleanup(api.Close)
	return api
}

// underSteadyLoad runs a history while one client uses the cluster, until the cluster is healthy again.
func (s *site) underSteadyLoad(history func(*site)) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()

	load.Go(func() {
		for ctx.Err() == nil {
			if _, err := s.ledger.use(ctx, s.api); err != nil && ctx.Err() == nil {
				s.t.Errorf("the client failed: %v", err)
			}
			time.Sleep(time.Second / 2) // more load would starve emulated nodes
		}
	})

	s.awaitWrites()
	history(s)
	s.awaitHealth()
	s.awaitWrites()
}

// awaitWrites waits until the client has begun and finished two more rounds.
func (s *site) awaitWrites() {
	s.t.Helper()
	goal := s.ledger.rounds.Load() + 3
	check.Until(s.t, patience, func() (bool, string) { return s.ledger.rounds.Load() >= goal, "the client is stuck" })
}

// awaitHealth waits until each node is ready, and both checks pass.
func (s *site) awaitHealth() {
	s.t.Helper()
	s.awaitSuccess("kgs health; kgs status --check; kgs cluster check")
}

// checkOwnCopies waits until each node lists every link without asking the leader.
func (s *site) checkOwnCopies() {
	s.t.Helper()
	for _, v := range s.servers {
		reader := &guest{t: s.t, api: s.newClient(v), ledger: s.ledger}
		s.until(func() (bool, string) {
			lost := reader.lostLinks(client.WithLocalRead())
			return len(lost) == 0, fmt.Sprintf("the copy on %s lacks the links %v", v.name, lost)
		})
	}
}

func (s *site) leader() *server {
	s.t.Helper()
	return s.servers[slices.Index([]string{"n1", "n2", "n3"}, s.awaitVoters(3).Leader)]
}

func (s *site) follower() *server {
	s.t.Helper()
	if s.leader() == s.servers[0] {
		return s.servers[1]
	}
	return s.servers[0]
}
