//go:build linux

package vm

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// bridge connects the admin's computer to four ports for servers.
const bridge = `
	ip link set lo up
	ip link add switch address 52:54:00:00:01:00 type bridge # or it would take the address of a port
	ip address add 10.0.0.100/24 dev switch
	ip link set switch up
	for n in 1 2 3 4; do
		ip tuntap add port$n mode tap
		ip link set port$n master switch up
	done`

// server is a machine with the disk of server.sh. Its clock runs in real time: clocks that count instructions would
// drift apart.
type server struct {
	*machine
	name string
	ip   string
}

// newServer returns a machine with a new disk, a new network card and the address 10.0.0.n. It is switched off.
func (s *site) newServer(n int) *server {
	s.built++
	m := &machine{
		dir:     filepath.Join(s.home, fmt.Sprint("machine", s.built)),
		memory:  "768M",
		network: fmt.Sprintf("tap,id=cable,ifname=port%d,script=no,downscript=no,mac=52:54:00:00:00:%02x", n, s.built),
	}
	check.NoError(s.t, os.Mkdir(m.dir, 0o700))
	m.newDisk(s.t, serverImage(s.t))
	return &server{machine: m, name: fmt.Sprint("server", n), ip: fmt.Sprint("10.0.0.", n)}
}

// powerOn starts a server, and does not wait for it. QEMU gets args.
func (s *site) powerOn(v *server, args ...string) {
	s.t.Helper()
	s.t.Log(v.name, "is switched on", args)
	args = append(args, "-qmp", "unix:"+v.name+",abstract=on,server=on,wait=off")
	v.switchOn(s.t, "systemd.unit=multi-user.target systemd.hostname="+v.name, args...)
}

// bootServers boots servers at the same time.
func (s *site) bootServers(servers ...*server) {
	s.t.Helper()
	for _, v := range servers {
		s.powerOn(v)
	}
	for _, v := range servers {
		v.awaitShell(s.t)
	}
}

// awaitShutdown waits until QEMU exits, which it also does for a reboot.
func (s *site) awaitShutdown(v *server) {
	s.t.Helper()
	v.output.SetReadDeadline(time.Now().Add(patience))
	_, err := io.Copy(io.Discard, v.reader)
	check.NoError(s.t, err)
	v.cutPower()
}

// console returns the server's own shell, which needs no network.
func (s *site) console(v *server) *guest { return &guest{machine: v.machine, t: s.t} }

// setClock sets the server's clock to the real time plus an offset. The servers have no NTP.
func (s *site) setClock(v *server, offset time.Duration) {
	s.t.Helper()
	s.console(v).run(fmt.Sprint("date --set @", time.Now().Add(offset).Unix()))
}

// Commands for QEMU's monitor.
const (
	pause     = `{"execute": "stop"}`
	resume    = `{"execute": "cont"}`
	pullCable = `{"execute": "set_link", "arguments": {"name": "cable", "up": false}}`
	plugCable = `{"execute": "set_link", "arguments": {"name": "cable", "up": true}}`
)

// monitor returns when the server's QEMU has executed a command.
func (s *site) monitor(v *server, command string) {
	s.t.Helper()
	s.t.Log(v.name, command)

	var conn net.Conn
	s.until(func() (bool, string) {
		var err error
		conn, err = net.DialTimeout("unix", "@"+v.name, patience) // the name belongs to our network namespace
		return err == nil, fmt.Sprint(err)
	})
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))

	messages := json.NewDecoder(conn)
	for _, request := range []string{`{"execute": "qmp_capabilities"}`, command} {
		_, err := fmt.Fprintln(conn, request)
		check.NoError(s.t, err)

		var answer struct{ Return, Error json.RawMessage }
		for answer.Return == nil { // skips the greeting and events
			check.NoError(s.t, messages.Decode(&answer))
			check.Equal(s.t, string(answer.Error), "")
		}
	}
}
