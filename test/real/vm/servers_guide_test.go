//go:build linux

package vm

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	privateGuide = "docs/install.md"

	// Step 7 of the guide sends its reader to the programs in this section.
	programsPage    = "docs/examples/clients.md"
	programsHeading = "Clients with a private CA"
)

// adminShell keeps ssh away from the user's own settings and keys, which it finds without $HOME. Commands get time
// for a busy machine.
const adminShell = `
cat >~/ssh_config <<END
IdentityFile "$image/key"
UserKnownHostsFile "$HOME/known_hosts"
StrictHostKeyChecking accept-new
BatchMode yes
ConnectTimeout 300
# The default is slow in an emulator.
KexAlgorithms curve25519-sha256
END
ssh() { command ssh -F ~/ssh_config "$@"; }
scp() { command scp -F ~/ssh_config "$@"; }
ssh-keygen() { command ssh-keygen -f ~/known_hosts "$@"; }

export PATH=~/kgs/bin:$PATH PYTHONPATH=~/kgs/httpapi/python/src
kgs() {
	case "$1 $2" in
	'keys take' | *' create' | 'snapshot save') command kgs "$@" --timeout 5m ;;
	*) command kgs "$@" ;;
	esac
}
`

// A new block of commands needs a place in testServers.
func TestVMKnowsThePrivateGuide(t *testing.T) {
	for i, want := range []int{1, 1, 2, 1, 2, 1, 0, 3, 1, 1, 1} {
		check.Equal(t, strings.Count(sectionOfStep(t, i+1), "```sh"), want)
	}
	check.Equal(t, sectionOfStep(t, 12), "")
	check.Equal(t, len(blocksOf(t, programsPage, "sh")[programsHeading]), 3)
	commandsOfStep5(t)
}

func sectionOfStep(t *testing.T, number int) string {
	_, rest, _ := strings.Cut(read(t, privateGuide), fmt.Sprintf("\n## %d. ", number))
	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

// guideStep returns the commands of a numbered step.
func guideStep(t *testing.T, number int) string {
	title, _, _ := strings.Cut(sectionOfStep(t, number), "\n")
	return strings.Join(blocksOf(t, privateGuide, "sh")[fmt.Sprintf("%d. %s", number, title)], "")
}

// quoted returns a command, which the guide must have in a sentence.
func quoted(t *testing.T, command string) string {
	t.Helper()
	check.Contains(t, read(t, privateGuide), "`"+command+"`")
	return command
}

// buildAsPrinted runs step 2 in a clone that also has the uncommitted changes of this tree.
func buildAsPrinted(t *testing.T, home string) {
	root, err := filepath.Abs(repository)
	check.NoError(t, err)

	onHost(t, home, `
		git clone --quiet --no-checkout --shared "$1" kgs
		git -C "$1" ls-files -z --cached --others --exclude-standard |
			tar -C "$1" -c --null --ignore-failed-read --files-from - | tar -C kgs -x
		git -C kgs reset --quiet`, root)
	onHost(t, home+"/kgs", guideStep(t, 2))
}

// installClients saves the programs of step 7, and runs the first line of their commands, which needs a registry.
// It leaves out pip, so that the test works without PyPI. Python finds the client through PYTHONPATH.
func installClients(t *testing.T, home string) {
	dir := home + "/kgs-admin"
	for language, file := range map[string]string{"go": "main.go", "ts": "main.mts", "python": "main.py"} {
		program := blocksOf(t, programsPage, language)[programsHeading][0]
		check.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(program), 0o600))
	}

	for _, block := range blocksOf(t, programsPage, "sh")[programsHeading] {
		install, _, _ := strings.Cut(block, "\n")
		install, _, _ = strings.Cut(install, " && .venv/bin/pip")
		onHost(t, dir, install)
	}
}

// installAsPrinted follows the guide up to step 5.
func (s *site) installAsPrinted() {
	_, err := s.tryAsAdmin("image=" + quote(serverImage(s.t)) + adminShell + proc.PatientDrill)
	check.NoError(s.t, err)
	s.t.Log(s.console(s.servers[0]).run("uname -r; dpkg-query -W systemd ufw openssh-server"))

	s.enableFirewalls(s.servers...)
	for _, number := range []int{1, 3, 4} {
		s.admin(guideStep(s.t, number))
	}

	variables, initialize, status := commandsOfStep5(s.t)
	s.admin(variables + patiently(initialize))
	s.awaitSuccess(status) // a script is faster than a reader
}

// commandsOfStep5 splits that step, because its init must run only once.
func commandsOfStep5(t *testing.T) (variables, initialize, status string) {
	t.Helper()
	initialize = "kgs cluster init --timeout 1m\n"
	variables, status, found := strings.Cut(guideStep(t, 5), initialize)
	check.Equal(t, found, true)
	return variables, initialize, status
}

// enableFirewalls closes all ports of new servers but that of ssh.
func (s *site) enableFirewalls(servers ...*server) {
	s.t.Helper()
	script := ""
	for _, v := range servers {
		s.awaitSuccess("ssh root@" + v.ip + " true")
		script += "ssh root@" + v.ip + " 'ufw allow 22/tcp && ufw --force enable' &\n"
	}
	check.Equal(s.t, strings.Count(s.admin(script+"wait"), "Firewall is active"), len(servers))
}

// openPorts runs step 1 for one server.
func (s *site) openPorts(v *server) {
	s.t.Helper()
	s.admin(strings.Replace(guideStep(s.t, 1), "address in 10.0.0.1 10.0.0.2 10.0.0.3", "address in "+v.ip, 1))
}

func testRestOfGuide(s *site) {
	const orderNumber = `(?m)^[0-9A-Z]{10}$`
	s.expectOutput(guideStep(s.t, 6), orderNumber)
	for _, block := range blocksOf(s.t, programsPage, "sh")[programsHeading] {
		_, run, _ := strings.Cut(block, "\n")
		s.expectOutput(run, orderNumber)
	}

	s.expectOutput(guideStep(s.t, 8), `(?s)restored +at log index.*orders, length 10`)
	s.expectOutput(guideStep(s.t, 9), `(?s)(the nodes can restart one at a time.*){3}`)

	generateToken, monitor, _ := strings.Cut(guideStep(s.t, 10), "\n")
	s.admin(generateToken)
	s.awaitSuccess(monitor)

	// The drill keeps its rate while requests hang, so even 4 a second can overload emulated nodes for good.
	patient := strings.NewReplacer("kgs cluster drill", "startDrill --rate 2", "sleep 5", "awaitLoad", "wait $!", "endDrill")
	s.expectOutput(patient.Replace(guideStep(s.t, 11)), "passed: the leader changed")
}

func testNewMachineAtSameAddress(s *site) {
	s.swapSecondServer(2)
	s.awaitRefusal("ssh root@10.0.0.2 true", "HOST IDENTIFICATION HAS CHANGED")
	s.admin(quoted(s.t, "ssh-keygen -R 10.0.0.2"))

	s.enableFirewalls(s.servers[1])
	s.openPorts(s.servers[1])
	s.admin(quoted(s.t, "setup n2 10.0.0.2"))
	s.replaceSecondNode()
}

func testNewMachineAtNewAddress(s *site) {
	s.swapSecondServer(4)
	s.admin(quoted(s.t, "rm tls/n2.* && kgs tls init --dir tls --nodes n2 --hosts 10.0.0.4"))

	moved := strings.NewReplacer("10.0.0.2", "10.0.0.4").Replace
	s.enableFirewalls(s.servers[1])
	s.admin(moved(guideStep(s.t, 1)))

	setup, _, _ := strings.Cut(guideStep(s.t, 4), "setup n1")
	s.admin(moved(setup) + quoted(s.t, "setup n2 10.0.0.4"))
	s.replaceSecondNode()
	variables, _, status := commandsOfStep5(s.t)
	s.awaitSuccess(moved(variables) + status)
}

// swapSecondServer destroys the server of n2, and boots a new one at 10.0.0.n.
func (s *site) swapSecondServer(n int) {
	s.servers[1].cutPower()
	s.awaitWrites()

	s.servers[1] = s.newServer(n)
	s.bootServers(s.servers[1])
}

// replaceSecondNode follows the runbook on the new server of n2.
func (s *site) replaceSecondNode() {
	v := s.servers[1]
	s.console(v).await("journalctl --unit kgs --grep 'kgs cluster replace n2'")

	const variables = "export KGS_ADDR=10.0.0.1:8080,10.0.0.3:8080 KGS_CA=/etc/kgs/tls/ca.crt KGS_TOKEN_FILE=admin.token\n"
	repair := blocksOf(s.t, "docs/recovery.md", "sh")["One node has lost its data"][0]
	s.admin("scp admin.token root@" + v.ip + ":")
	s.admin("ssh root@" + v.ip + " " + quote(variables+repair))
}

func (s *site) adminDir() string { return s.home + "/kgs-admin" }

func (s *site) tryAsAdmin(script string) (string, error) { return inSession(s.adminDir(), script) }

// admin runs commands that must succeed, on the admin's computer.
func (s *site) admin(script string) string {
	s.t.Helper()
	s.t.Log("$", script)
	out, err := s.tryAsAdmin(script)
	check.NoError(s.t, err)
	s.t.Log(out)
	return out
}

// expectOutput runs commands of the admin, whose output must match a pattern.
func (s *site) expectOutput(script, pattern string) {
	s.t.Helper()
	if !regexp.MustCompile(pattern).MatchString(s.admin(script)) {
		s.t.Fatalf("the output does not match %s", pattern)
	}
}

// awaitSuccess repeats commands of the admin until they succeed.
func (s *site) awaitSuccess(script string) {
	s.t.Helper()
	s.t.Log("until", script)
	s.until(func() (bool, string) {
		out, err := s.tryAsAdmin(script)
		return err == nil, out
	})
}

// awaitRefusal repeats commands of the admin until they fail, with an output that matches a pattern.
func (s *site) awaitRefusal(script, pattern string) {
	s.t.Helper()
	s.t.Log("until", script, "fails with", pattern)
	var err error
	s.until(func() (bool, string) {
		var out string
		out, err = s.tryAsAdmin(script)
		return err != nil && regexp.MustCompile(pattern).MatchString(out), out
	})
	s.t.Log(err)
}
