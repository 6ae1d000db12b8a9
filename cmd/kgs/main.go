// Command kgs runs a node (serve), runs a cluster on one machine to try it (dev), and is the client for a
// running cluster.
//
//	main.go run.go help.go  start, exit codes, usage errors; all commands and their help
//	serve*.go               a node: its flags, start and stop
//	settings*.go spelling.go config.go  settings from flags, the environment and a file
//	reload.go               settings that SIGHUP changes
//	serve_notify.go         notifications for systemd
//	serve_tls.go tls.go     certificates: their reload while a node runs, and their creation
//	backups*.go s3.go       scheduled backups, to a directory or a bucket
//	noleader.go             advice for a cluster without a leader
//	memory.go               tuning of the garbage collector
//	again.go                waiting for disk space, and restarts after a full disk
//	dev*.go                 node processes and their supervision
//	session.go persist.go complete.go  what client commands share; completion
//	output.go table.go terminal.go     JSON, tables, properties of the terminal
//	keys.go keyspace.go links*.go import*.go cluster*.go health.go snapshot*.go token.go bench*.go
//	                        the client commands
//
// Data goes to stdout, everything else to stderr.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/kgs-cluster/kgs/cmd/kgs/internal/hangup" // must be initialized early
)

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // for example by nohup, or by a node that restarts
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	context.AfterFunc(ctx, stop) // a second signal ends the process immediately
	code := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if code == exitAgain {
		code = startAgain(ctx)
	}
	os.Exit(code)
}

// outliveReaders keeps the process running if no one reads its output any more; the output is lost. By
// default, the first write to a closed pipe ends the process. That is right for a command in a pipeline, but
// a node must not stop because a log reader died.
func outliveReaders() { signal.Ignore(syscall.SIGPIPE) }
