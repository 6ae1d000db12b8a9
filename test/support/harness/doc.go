// Package harness runs a whole cluster in one process, on the simulated network of package memnet, and
// lets tests inject faults. It also has what the tests of such clusters share: requests that must succeed, clients
// that run in the background (Load, Keyring), and disks that fill up or hang (SizedDisk, MemDisk).
//
// Kill comes as close to kill -9 as possible within one process. It resets the node's connections and cuts it
// off from the network. It keeps the node's files as they are, so the state is that of the last flush. Then
// it closes the node in the background; Restart waits for this.
//
// Two things are not simulated: the dying node may still write entries that were queued, and none of its
// writes are lost or torn. Package sim and the tests with real processes cover these.
//
// If a test fails, the harness prints why nodes have stopped by themselves. The nodes log nothing unless the
// environment variable KGS_TEST_LOG names a level, such as info or debug.
package harness
