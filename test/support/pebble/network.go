package pebble

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

// listen serves each connection to a new address in a goroutine, until the test ends.
func listen(tb testing.TB, serve func(net.Conn)) (addr string) {
	listener, err := net.Listen("tcp", ports.Reserve(tb))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return listener.Addr().String()
}

// Balancer passes connections to the running nodes in turn. Pebble validates a challenge three times, so each of three
// nodes must answer it.
type Balancer struct {
	Addr string

	mu      sync.Mutex
	nodes   map[string]string // addresses by id
	addrs   []string
	next    int
	blocked bool
}

func newBalancer(tb testing.TB) *Balancer {
	b := &Balancer{nodes: map[string]string{}}
	b.Addr = listen(tb, b.forward)
	return b
}

// Port returns the port of Addr.
func (b *Balancer) Port() string { return strings.TrimPrefix(b.Addr, "127.0.0.1:") }

// Node returns the address at which a node listens.
func (b *Balancer) Node(id string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.nodes[id]
}

// Block sets whether the balancer closes all new connections.
func (b *Balancer) Block(blocked bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.blocked = blocked
}

func (b *Balancer) add(tb testing.TB, id string) string {
	addr := ports.Reserve(tb)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes[id], b.addrs = addr, append(b.addrs, addr)
	return addr
}

func (b *Balancer) forward(client net.Conn) {
	b.mu.Lock()
	addrs, first, blocked := b.addrs, b.next, b.blocked
	b.next++
	b.mu.Unlock()
	for i := 0; i < len(addrs) && !blocked; i++ {
		if node, err := net.Dial("tcp", addrs[(first+i)%len(addrs)]); err == nil {
			go func() {
				io.Copy(node, client)
				node.Close()
			}()
			io.Copy(client, node)
			return
		}
	}
}

// Resolve sets whether the DNS knows a name. At first it knows all.
func (ca *CA) Resolve(name string, known bool) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	ca.unknown[name] = !known
}

// answerDNS answers one query over TCP (RFC 1035). A known name has one record: the address 127.0.0.1.
func (ca *CA) answerDNS(conn net.Conn) {
	const header, typeA = 12, 1
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	message := make([]byte, size)
	if _, err := io.ReadFull(conn, message); err != nil {
		return
	}
	var labels []string
	at := header
	for ; message[at] != 0; at += 1 + int(message[at]) {
		labels = append(labels, string(message[at+1:at+1+int(message[at])]))
	}
	ca.mu.Lock()
	known := !ca.unknown[strings.Join(labels, ".")]
	ca.mu.Unlock()
	message = message[:at+5]                                      // the header and the question
	copy(message[2:], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}) // a response without records
	if known && binary.BigEndian.Uint16(message[at+1:]) == typeA {
		message[7] = 1
		message = append(message, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1)
	}
	conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(message))), message...))
}
