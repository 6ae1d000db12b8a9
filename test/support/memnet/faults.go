package memnet

import "time"

// Cut makes the link from one node to another lose all packets.
func (n *Net) Cut(from, to string) { n.change(from, to, func(l *link) { l.cut = true }) }

// CutBoth cuts both directions between two nodes.
func (n *Net) CutBoth(a, b string) {
	n.Cut(a, b)
	n.Cut(b, a)
}

// IsCut reports whether a cut or a closed port separates two nodes, in either direction.
func (n *Net) IsCut(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()

	for _, way := range []*link{n.link(a, b), n.link(b, a)} {
		cut, _, _ := way.state()
		if cut || way.drops(true, 0) {
			return true
		}
	}
	return false
}

// Heal undoes Cut in one direction.
func (n *Net) Heal(from, to string) { n.change(from, to, func(l *link) { l.cut = false }) }

// HealBoth heals both directions between two nodes.
func (n *Net) HealBoth(a, b string) {
	n.Heal(a, b)
	n.Heal(b, a)
}

// HealAll undoes all faults of links. Nodes that are down stay down.
func (n *Net) HealAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, way := range n.links {
		way.set(func(l *link) {
			l.cut = false
			l.closed = false
			l.mtu = 0
			l.delay = 0
			l.rate = 0
			l.loss = 0
		})
	}
}

// ClosePort drops what one node sends to the port of another, like a firewall. Connections that the other one has
// dialed still work.
func (n *Net) ClosePort(from, to string) { n.change(from, to, func(l *link) { l.closed = true }) }

// DropLarge makes a connection hang at its first write that fills a packet, like a wrong MTU.
func (n *Net) DropLarge(from, to string) {
	n.change(from, to, func(l *link) { l.mtu = packetSize - 1 })
}

// Delay sets the delay for data written from now on.
func (n *Net) Delay(from, to string, d time.Duration) {
	n.change(from, to, func(l *link) { l.delay = d })
}

// Limit sets the bandwidth of each connection for data written from now on; 0 is no limit.
func (n *Net) Limit(from, to string, bytesPerSecond int) {
	n.change(from, to, func(l *link) { l.rate = bytesPerSecond })
}

// Lose sets the chance that a packet is lost and sent again.
func (n *Net) Lose(from, to string, chance float64) {
	n.change(from, to, func(l *link) { l.loss = chance })
}

func (n *Net) change(from, to string, change func(*link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.link(from, to).set(change)
}

// KillConns resets all connections of a node at both ends.
func (n *Net) KillConns(id string) {
	for _, c := range n.connsOf(id) {
		c.reset()
	}
}

// KillConnsBetween resets the connections between two nodes at both ends.
func (n *Net) KillConnsBetween(a, b string) {
	for _, c := range n.connsOf(a) {
		if c.owner.id == b || c.peer.owner.id == b {
			c.reset()
		}
	}
}

// Down makes a node behave like a dead process: its connections are reset, and it can
// neither dial nor be dialed.
func (n *Net) Down(id string) {
	n.mu.Lock()
	n.down[id] = true
	n.mu.Unlock()
	n.KillConns(id)
}

// Up undoes Down.
func (n *Net) Up(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.down, id)
}

// Kill ends the process that uses this view of the network: its connections are reset, its listeners are
// closed, and it can never dial or listen again. The node's next process gets its own view, and may start
// while the killed one is still shutting down.
func (h *Host) Kill() {
	n := h.net
	n.mu.Lock()
	h.dead = true
	h.freeAddresses()
	var conns []*conn
	for c := range n.conns {
		if c.owner == h || c.peer.owner == h {
			conns = append(conns, c)
		}
	}
	n.mu.Unlock()
	for _, c := range conns {
		c.reset()
	}
}

// Stall holds up one connection, while others overtake it. As with TCP, the data still arrives if the writer has
// given up and closed its end. The zero value holds up nothing.
type Stall struct {
	Length time.Duration
	// Until, if set, holds up the connection at least until it is closed.
	Until <-chan struct{}
	// Breaks resets the way back at once, like a proxy that drops its client and still passes on what it has.
	Breaks bool
}

// StallWrites calls draw before each write of this process.
func (h *Host) StallWrites(draw func(data []byte) Stall) { h.stall.Store(&draw) }

// LoseAddress frees the addresses of this process for another one, as when a name in DNS moves. Its connections
// stay open.
func (h *Host) LoseAddress() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.freeAddresses()
}

// StopDialing makes all further dials of this process fail. Its connections stay open.
func (h *Host) StopDialing() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.mute = true
}

// freeAddresses makes the host's listeners unreachable. The caller holds net.mu.
func (h *Host) freeAddresses() {
	for addr, l := range h.net.listeners {
		if l.host == h {
			delete(h.net.listeners, addr)
		}
	}
}

func (n *Net) connsOf(id string) []*conn {
	n.mu.Lock()
	defer n.mu.Unlock()
	var conns []*conn
	for c := range n.conns {
		if c.owner.id == id || c.peer.owner.id == id {
			conns = append(conns, c)
		}
	}
	return conns
}
