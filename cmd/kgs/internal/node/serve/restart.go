package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/logqueue"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// This file helps a node to recover from a full disk by itself, without a supervisor. A running node normally
// just waits until there is space again. Two cases need more:
//
//   - A sync has failed. The node can trust its files only after reopening them, so the process restarts itself
//     (RestartIfNeeded).
//   - The disk is full when the node starts. The process then keeps trying to open the node (openNode).

// restartError is an error after which the node should restart.
type restartError struct{ err error }

func (e restartError) Error() string { return e.err.Error() + "; starting again" }
func (e restartError) Unwrap() error { return e.err }

// diskFullRetry is the interval between attempts to start while the disk is full.
const diskFullRetry = time.Second

// RestartIfNeeded restarts the node if err, the error of 'kgs serve', asks for a restart. It uses exec to replace
// the process with the same program and settings. That gets rid of any blocked goroutines, and a supervisor sees
// no exit.
//
// RestartIfNeeded returns only if no restart is needed, if the restart fails, or if ctx ends.
func RestartIfNeeded(ctx context.Context, err error) {
	if !errors.As(err, new(restartError)) || !cancelable.Sleep(ctx, diskFullRetry) {
		return
	}
	logged, isJSON := errors.AsType[jsonError](err)

	signal.Ignore(syscall.SIGHUP) // stays in effect until the new process listens for the signal
	program, err := os.Executable()
	if err == nil {
		err = syscall.Exec(program, restartArgs(os.Args), os.Environ())
	}

	stderr := logqueue.New(os.Stderr, new(nodeFlags).droppedNotice)
	defer stderr.Flush()

	if isJSON {
		logged.Log(stderr, "restart: "+err.Error())
		return
	}
	fmt.Fprintf(stderr, "kgs: restart: %v\n", err)
}

// restartArgs returns the arguments for the restart. --wipe-and-rejoin must happen only once; a
// second time it would be refused.
func restartArgs(args []string) []string {
	const done = "--wipe-and-rejoin=false"
	if slices.Contains(args, done) {
		return args
	}
	return append(slices.Clip(args), done)
}

// openNode opens the node, and returns it with the listener on which to serve HTTP. That is normally the given
// listener.
//
// If the disk is too full, openNode retries until there is space. Meanwhile a temporary HTTP server tells clients
// why the node is waiting. Stopping that server closes the listener, so openNode then returns a new listener. If
// the process is told to stop during the wait, the node and the error are both nil.
func (p *process) openNode(listener net.Listener) (*cluster.Node, net.Listener, error) {
	node, err := cluster.Open(p.config)
	if !errors.Is(err, cluster.ErrDiskFull) {
		return node, listener, err
	}

	p.log.Error("waiting for free disk space before starting", "reason", err)
	server := &http.Server{
		Handler:           httpapi.Waiting(err),
		ReadHeaderTimeout: diskFullRetry,
		TLSConfig:         p.certificates.serverConfig(),
	}
	if server.TLSConfig != nil {
		go server.ServeTLS(listener, "", "")
	} else {
		go server.Serve(listener)
	}

	p.manager.serving() // the service manager must not wait for disk space
	for errors.Is(err, cluster.ErrDiskFull) {
		if !cancelable.Sleep(p.running, diskFullRetry) {
			return nil, nil, server.Close()
		}
		node, err = cluster.Open(p.config)
	}

	if err = errors.Join(err, server.Close()); err == nil {
		listener, err = listenAddr{"--http-addr", listener.Addr().String()}.listen()
	}
	if err != nil && node != nil {
		err = errors.Join(err, closeNode(node))
	}
	return node, listener, err
}
