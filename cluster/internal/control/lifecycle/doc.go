// Package lifecycle makes a node found or join its cluster, keeps the node in touch with the other members, and
// stops the node when it no longer belongs to the cluster. Package identity has the rules that decide whether a node
// belongs. This package gathers the inputs for those rules, and acts on their results.
//
// # States
//
// One [Loop] moves the node through five states: New, Joining, Member, Removed and Refused. A node that has a raft
// log starts as a Member. A node with an empty data directory starts as New.
//
// The initial nodes are the nodes that the setting initial-cluster lists. A New node becomes a Member by founding the
// cluster. It does so only if it has the lowest id of the initial nodes, and all other initial nodes are empty too.
//
// A New node becomes Joining if its cluster exists already. The node learns that in one of three ways:
//
//   - Its settings name nodes to join, or its data directory remembers the addresses of members.
//   - Another initial node answers that the cluster has been formed.
//   - It is an initial node, and a member dials it, because the cluster lists a member with the node's id.
//
// A Joining node asks the members to add it, and becomes a Member once they have done so. A New or Joining node also
// becomes a Member as soon as a leader sends it log entries.
//
// # When a node stops
//
// The states Removed and Refused stop the process. A node can enter them from any other state.
//
// A node is fenced if its data directory records why it must stop. A fenced node stops again at every start. Its
// state is Removed if the reason is its removal from the cluster, and otherwise Refused.
//
// A node also becomes Refused, but without a fence, in these cases:
//
//   - Its settings are wrong. For example, they give an initial node the address of another node.
//   - Its peers keep refusing it, for example because another member has the same id.
//   - Another node runs a release that is too old to work with this one.
//   - It is the leader, and finds by comparison with the other members that its own list of members is wrong.
//
// Such a node tries again at its next start, because an admin may have corrected the cause.
//
// # Probes
//
// Raft stops contacting a node once the node is removed, or once a recovery has made another node the only member.
// The node would then never learn that it must stop. So the loop probes its peers: it dials a peer, exchanges
// identities with it in a handshake, and closes the connection.
//
// After its start, a member probes all other members before it votes. It probes them again when the log has grown,
// when the leader is missing, or when a handshake shows a change, such as a peer's new address.
//
// # Goroutines
//
// The methods in handshake.go run on the goroutines of connections, inbound and outbound. These methods
// record what they learn in the identity file, and wake the loop. Only the loop changes the state. Each probe
// has a goroutine of its own, and sends its result to the loop.
package lifecycle
