// Package memnet simulates a network in memory, for clusters that run in one process. Each node has its own
// view of the network (Net.Node), so the network knows who dials whom. Each ordered pair of nodes has a link
// that a test can cut, heal and delay.
//
// A connection is a net.Conn with deadlines and a bounded buffer in each direction. As with TCP, and
// unlike net.Pipe, a write returns before the peer has read the data, and blocks when a peer that does
// not read has filled the buffer.
//
// The faults are:
//
//   - A cut link loses packets: neither data nor the end of a connection arrives, and dials time out. When the
//     link is healed, data written in the meantime arrives, because TCP would retransmit it. A dial needs both
//     directions.
//   - A closed port and a wrong MTU are cuts for some connections only.
//   - A delayed link delivers data in order, each byte after the delay.
//   - A limited link delivers packet by packet, at the same rate for each connection.
//   - A lossy link holds up a connection for 200 ms for each lost packet, while others overtake it.
//   - A stalled connection (Host.StallWrites) delivers late, even after its writer has closed it.
//   - A process can lose its address, or the ability to dial, and keep its connections.
//   - A node that is down (Net.Down) behaves like a dead process on a running host: its connections are reset,
//     and dials are refused at once.
//
// The package does not simulate congestion, or that TCP gives up on a connection after a long cut.
package memnet
