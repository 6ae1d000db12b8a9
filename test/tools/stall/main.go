//go:build linux

// Command stall runs a program on what looks like an overloaded machine: it stops and continues the program and its
// descendants at random. make soak ARGS=stalls runs each test binary this way, with the flag -exec of go test.
//
//	stall [-seed N] [-longest 5s] [-log FILE] PROGRAM [ARGUMENT...]
//
// A stall hits the program, one descendant, or all of them. Afterwards they all run for at least as long as the stall
// lasted. The seed decides the times, but not what a test is doing at those times, so a seed may pass the next time.
package main

import (
	"context"
	"errors"
	"flag"
	"hash/fnv"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

func main() {
	log.SetFlags(0)
	seed := flag.Uint64("seed", rand.Uint64(), "decides when stalls begin, how long they last, and what they hit")
	longest := flag.Duration("longest", 5*time.Second, "the longest stall; shorter stalls come more often")
	logFile := flag.String("log", "", "a file that gets a line for each stall")
	flag.Parse()
	if flag.NArg() == 0 || *longest <= 0 {
		log.Fatal("usage: stall [-seed N] [-longest 5s] [-log FILE] PROGRAM [ARGUMENT...]")
	}

	var out io.Writer = io.Discard
	if *logFile != "" {
		file, err := os.OpenFile(*logFile, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
		if err != nil {
			log.Fatal(err)
		}
		out = file
	}

	// Each package gets its own schedule.
	name := filepath.Base(flag.Arg(0))
	stream := fnv.New64()
	io.WriteString(stream, name)
	s := &schedule{
		random:  rand.New(rand.NewPCG(*seed, stream.Sum64())),
		longest: *longest,
		log:     log.New(out, name+": ", log.Ltime|log.Lmicroseconds|log.Lmsgprefix),
	}

	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(signals, syscall.SIGHUP)
	}

	cmd := exec.Command(flag.Arg(0), flag.Args()[1:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	err := run(cmd, s, signals)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		log.Fatal(err)
	}
}

// run runs cmd under stalls. A signal ends the stalls, and then goes to cmd. No stall outlasts run.
func run(cmd *exec.Cmd, s *schedule, signals <-chan os.Signal) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	ctx, cancel := context.WithCancel(context.Background())
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		s.run(ctx, cmd.Process.Pid)
	}()
	endStalls := func() {
		cancel()
		<-finished
	}
	defer endStalls()

	for {
		select {
		case err := <-exited:
			return err
		case sig := <-signals:
			endStalls()
			cmd.Process.Signal(sig) // fails only if cmd has exited
		}
	}
}
