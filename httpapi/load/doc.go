// Package load generates load for a server and measures the results. kgs bench and test/bench
// use it.
//
// Programs should not import this package: its names may change in any release.
//
// A Run has a number of clients, each with a goroutine and a Worker. By default, each client sends its next
// operation as soon as its previous operation has completed (a closed loop).
//
// A run can instead have a fixed rate. Each operation then has a scheduled time, and any free client takes the next
// operation. Latency is measured from the scheduled time. So if a server stalls, all operations that had to wait
// count as slow, not only the operations in flight.
//
// A run ends after a given time or a given number of operations. If both are set, the first limit that is reached
// ends the run.
//
// Workers define the operations. This package contains the workers for kgs. To load a server with another protocol,
// set Config.Connect to a function that creates your own workers.
//
// # The HTTP client
//
// The generator often shares a machine with the servers, so its CPU time reduces their
// throughput. So a Conn writes a request in one system call, and reads the response with a
// minimal parser, as the benchmark's client for Redis does. The workers still check every status
// and body. BenchmarkExchange compares Conn with http.Client.
package load
