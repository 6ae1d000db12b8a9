// Package load generates load for a server and measures the results. kgs bench and test/bench
// use it.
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
// throughput. A Conn writes a request in one system call and reads the response with
// http.ReadResponse. For 64 clients with small POST requests to an echo server on the same two
// cores, the generator needed 17.6 µs of CPU time per request with http.Client (32,000
// requests/s), 8.3 µs with fasthttp's HostClient (56,000) and 9.1 µs with Conn (53,000). The
// advantage of fasthttp is within the noise and not worth a dependency.
package load
