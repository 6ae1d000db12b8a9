//go:build linux

package vm

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// firstRelay is the guest's port to which QEMU forwards the first of machine.addrs.
const firstRelay = 7000

// faster turns off features of the kernel that only slow the emulator down.
const faster = "mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests lsm=capability audit=0 nowatchdog"

// machine is QEMU with a disk.
type machine struct {
	dir     string
	memory  string
	network string   // the argument of -nic
	address string   // of the guest in that network
	addrs   []string // on this machine's loopback, one for each node

	qemu   *exec.Cmd
	input  *os.File // of the guest's shell
	output *os.File
	reader *bufio.Reader // of output
}

// newMachine returns a machine that can reach nothing outside. It is not started yet.
func newMachine(t *testing.T) *machine {
	m := &machine{
		dir:     t.TempDir(),
		memory:  "2G",
		network: "user,restrict=on,ipv6=off",
		address: "10.0.2.15/24", // where QEMU expects its guest
		addrs:   []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)},
	}
	for i, addr := range m.addrs {
		m.network += fmt.Sprintf(",hostfwd=tcp:%s-:%d", addr, firstRelay+i)
	}

	t.Cleanup(m.cutPower)
	return m
}

// start boots from a new disk, and unpacks files.tar of m.dir. It logs the versions of some packages.
func (m *machine) start(t *testing.T, packages string) {
	m.newDisk(t, debian(t))
	m.boot(t)

	versions, err := m.shell("tar -xf /dev/vda; uname -r; dpkg-query -W " + packages)
	check.NoError(t, err)
	t.Log(versions)
}

// newDisk gives the machine the kernel and a copy of the disk in the directory image.
func (m *machine) newDisk(t *testing.T, image string) {
	onHost(t, m.dir, `ln -s "$1/kernel" . && qemu-img create -f qcow2 -F raw -b "$1/disk" disk`, image)
}

func (m *machine) boot(t *testing.T) {
	t.Helper()
	// With -icount, the guest's clock counts instructions. So it sees a processor of ordinary speed, however slow the
	// emulator is, and nodes can run with their default timeouts.
	m.switchOn(t, "systemd.unit=shell.service", "-icount", "shift=1", "-drive", "file=files.tar,format=raw,if=virtio,readonly=on")
	m.awaitShell(t)

	_, err := m.shell("ip address add " + m.address + " dev eth0; ip link set eth0 up")
	check.NoError(t, err)
}

// switchOn starts QEMU, with further arguments for the kernel and for QEMU.
func (m *machine) switchOn(t *testing.T, kernelArgs string, args ...string) {
	t.Helper()
	qemu := exec.Command("qemu-system-x86_64", "-cpu", "qemu64,+rdrand", "-m", m.memory,
		"-nodefaults", "-display", "none", "-no-reboot",
		"-kernel", "kernel", "-serial", "file:console",
		"-append", "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 "+kernelArgs+" "+faster,
		"-drive", "file=disk,format=qcow2,if=none,id=disk", "-device", "nvme,drive=disk,serial=disk",
		"-nic", m.network+",model=virtio-net-pci",
		"-device", "virtio-serial", "-chardev", "stdio,id=shell", "-device", "virtserialport,chardev=shell,name=shell")
	qemu.Args = append(qemu.Args, args...)

	stdin, input, err := os.Pipe()
	check.NoError(t, err)
	output, stdout, err := os.Pipe()
	check.NoError(t, err)
	qemu.Dir = m.dir
	qemu.Stdin = stdin
	qemu.Stdout = stdout
	qemu.Stderr = os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check.NoError(t, qemu.Start())
	stdin.Close()
	stdout.Close()
	m.qemu, m.input, m.output, m.reader = qemu, input, output, bufio.NewReader(output)
}

// awaitShell waits until the guest has booted.
func (m *machine) awaitShell(t *testing.T) {
	t.Helper()
	m.output.SetReadDeadline(time.Now().Add(patience))
	if _, err := m.reader.ReadString('\n'); err != nil {
		m.cutPower()
		console, _ := os.ReadFile(m.dir + "/console")
		t.Fatalf("the guest did not boot: %v\n%s", err, console)
	}
}

// cutPower kills QEMU. The guest's page cache is lost, and with it all that has not reached the disk.
func (m *machine) cutPower() {
	if m.qemu == nil {
		return
	}
	m.qemu.Process.Kill()
	m.qemu.Wait()
	m.input.Close()
	m.output.Close()
	m.qemu = nil
}

// shell runs a script as root, and returns its standard output. The error contains all that it has printed.
func (m *machine) shell(script string) (string, error) {
	const request = `(set -eo pipefail; eval %s) </dev/null >/run/out 2>/run/err; printf '%%s\0' $? "$(</run/out)" "$(</run/err)"`
	deadline := time.Now().Add(patience)
	m.input.SetWriteDeadline(deadline)
	m.output.SetReadDeadline(deadline)
	_, err := fmt.Fprintf(m.input, request+"\n", quote(script))
	next := func() (field string) {
		if err == nil {
			field, err = m.reader.ReadString(0)
		}
		return strings.TrimSuffix(field, "\x00")
	}
	code, stdout, stderr := next(), next(), next()
	switch {
	case err != nil:
		m.cutPower() // a late answer would be taken for the next one
		return "", fmt.Errorf("the guest does not answer: %w", err)
	case code != "0":
		return stdout, fmt.Errorf("exit code %s\n%s\n%s", code, stdout, stderr)
	}
	return stdout, nil
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
