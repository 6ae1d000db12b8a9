package serve

import (
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"time"
)

func (f *nodeFlags) checkDebug() error {
	host, _, err := net.SplitHostPort(f.debugAddr)
	if f.debugAddr == "" || err == nil && (isLoopback(host) || f.insecure) {
		return nil
	}
	return fmt.Errorf("--debug-addr %q: want a loopback HOST:PORT such as 127.0.0.1:6060, because this port requires no token", f.debugAddr)
}

// startDebug serves Go profiles on a separate port, because they reveal secrets and use CPU
// time. end closes it.
func (f *nodeFlags) startDebug() (end func() error, err error) {
	if f.debugAddr == "" {
		return func() error { return nil }, nil
	}

	listener, err := listenAddr{"--debug-addr", f.debugAddr}.listen()
	if err != nil {
		return nil, err
	}

	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go server.Serve(listener)
	return server.Close, nil
}
