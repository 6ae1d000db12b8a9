// Package chaos injects faults into real kgs processes under load and checks what their clients see.
//
// A run starts a cluster and gives each node some clients, which use the whole API. It injects one fault after
// the other, and checks after each that the cluster recovers in time and has lost no more keys than it may.
// The clients record their requests in a history. At the end, package oracle judges that history and compares it
// with the links on every node, and the run checks the nodes' memory, files, goroutines and disk usage.
//
// The seed determines the order of the faults, their victims and their durations. The timing of real
// processes cannot be reproduced.
//
// A single recovery may take five times as long as promised, because the machine may be busy; the median may
// not. During maintenance, clients must see no error. Requests without retries have two exceptions, both at a
// node that stops: a new connection that is reset once the node has stopped listening, and a write on an idle
// connection that the node closes. While the machine stalls, a run checks only the promises that do not depend on
// time; see [proc.Stalls].
//
// # Running it
//
//	make chaos DURATION=60s
//	KGS_CHAOS_SEED=7 KGS_CHAOS_CLASS=disk KGS_CHAOS_DURATION=60s go test ./test/real/chaos -run TestChaos -count=1 -v
//	KGS_CHAOS_KILLS=500 go test ./test/real/chaos -run LeaderKills -count=1 -v -timeout 0
//
// The last command measures failover. fault.go lists the faults, and is the place to add one. Network faults need
// root and ip, and slow or failing syncs need strace. The result lists the faults that were skipped.
//
// Other tests restart, replace, add and remove nodes under 32 clients, and upgrade a cluster from the newest
// release under the same load.
//
// # Writing your own
//
// Copy example_test.go, which runs with go test ./test/real/chaos -run NoKeyComesTwice. For another fault, replace
// Kill() with Stop(), which shuts the node down gracefully, or freeze the node with Signal(syscall.SIGSTOP). The
// packages in test/ may change between releases.
package chaos
