// Package load generates load for a server and measures the results. kgs bench and test/bench
// use it.
//
// Programs should not import this package: its names may change in any release.
//
// A Run has a number of clients, each with a goroutine and a Worker. In a closed loop, each
// client sends its next operation as soon as the last one has completed. With a fixed rate,
// operations have scheduled times, any free client takes the next one, and latency is measured
// from the scheduled time. So if a server stalls, all operations that had to wait count as
// slow, not only those in flight. Each run ends after a time, a number of operations, or
// either.
//
// Workers define the operations. This package contains those for kgs; another protocol only
// needs a Connect function.
//
// # The HTTP client
//
// The generator often shares a machine with the servers, so its CPU time reduces their
// throughput. So a Conn writes a request in one system call, and reads the response with a
// minimal parser, as the benchmark's client for Redis does. The workers still check every status
// and body. BenchmarkExchange compares Conn with http.Client.
package load
