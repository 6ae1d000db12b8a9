// Command soak searches for failures that the seeded tests cannot find. Run it with make soak. Its arguments name the
// parts to run; the default is all of them except stalls.
//
// Each run is a process of its own, with the nodes' logs turned on. Its output is kept if it fails, because the same
// seed may pass the next time.
//
//	make soak DURATION=2h
//	make soak DURATION=10m ARGS="sim mistakes"
//
// parts.go lists the parts, and their shares of the time. The soak runs at low priority, needs only Go, and exits
// with an error if any run failed. The workflow soak.yml runs it every night, and uploads the failures. After
// DURATION, the runs in progress finish; Ctrl-C stops them at once. A package is built at its first run, so use a
// second clone if you edit meanwhile.
//
// # When a run fails
//
// The soak prints the name of a file in bin/soak, and continues. That file has the commit, the command with the
// seed, and the nodes' logs. For the simulation, the logs also show each fault, in a line of the logger "schedule".
//
//  1. Assume that kgs is wrong until you have shown that the test is.
//  2. Write a short test that always fails, in the package that has the fault. A seed cannot serve as that test:
//     any change to the simulation gives it another schedule.
//  3. Fix the cause, and look for the same mistake elsewhere.
//
// # Stalls
//
// The part stalls searches for tests that depend on the machine's timing. It runs make test and make test-real once,
// while [github.com/kgs-cluster/kgs/test/tools/stall] stops their processes for up to five seconds. It needs Linux.
// The second command repeats one test under short and frequent stalls:
//
//	make soak ARGS=stalls
//	make soak ARGS="-package test/real/clients -run TestShops -count 20 -longest 500ms stalls"
//
// If a test fails, move it to virtual time, or let it assert only what holds after a stall. Do not add a retry.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

func main() {
	log.SetFlags(0)
	duration := flag.Duration("duration", time.Minute, "how long to start new runs")
	dir := flag.String("dir", "bin/soak", "where to keep the output of failed runs")
	workers := flag.Int("workers", runtime.GOMAXPROCS(0), "how many runs at a time")
	concurrent := flag.String("concurrent", "", "the directories of the packages with concurrent tests")
	properties := flag.String("properties", "", "the files with property tests")
	var s stalls
	flag.Uint64Var(&s.seed, "seed", uint64(rand.Uint32()), "stalls: the seed")
	flag.DurationVar(&s.longest, "longest", 5*time.Second, "stalls: the longest stall; shorter ones come more often")
	flag.StringVar(&s.dir, "package", "", "stalls: the directory of one package, instead of both suites")
	flag.StringVar(&s.tests, "run", "", "stalls: only these tests, as for go test")
	flag.IntVar(&s.count, "count", 1, "stalls: how often to run each test")
	flag.Parse()

	search := s.run
	if !slices.Equal(flag.Args(), []string{"stalls"}) {
		parts, err := chooseParts(flag.Args(), strings.Fields(*concurrent), strings.Fields(*properties))
		if err != nil {
			log.Fatal(err)
		}
		search = func(ctx context.Context, r *runner) error { return soak(ctx, parts, *workers, *duration, r.run) }
	}

	r, err := newRunner(*dir)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = search(ctx, r)
	stop()
	if err = errors.Join(err, r.close()); err != nil {
		log.Fatal(err)
	}
}

// soak starts jobs for the duration, and waits for them. It returns an error if one has failed, or none has passed.
func soak(ctx context.Context, parts []*part, workers int, duration time.Duration, run func(context.Context, job) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex // guards parts
	var running sync.WaitGroup
	end := time.Now().Add(duration)
	for range workers {
		running.Go(func() {
			for ctx.Err() == nil && time.Now().Before(end) {
				mu.Lock()
				p := slices.MinFunc(parts, func(a, b *part) int { return cmp.Compare(a.served(), b.served()) })
				j, began := p.next(), time.Now()
				mu.Unlock()
				err := run(ctx, j)
				if errors.Is(err, context.Canceled) {
					return
				}
				if err != nil {
					log.Printf("FAIL %s: %v", j.name, err)
				}
				mu.Lock()
				p.record(time.Since(began), err == nil)
				mu.Unlock()
				if errors.Is(err, errBuild) {
					stop()
				}
			}
		})
	}
	running.Wait()
	return summarize(parts)
}

func summarize(parts []*part) error {
	passed, failed := 0, 0
	for _, p := range parts {
		log.Printf("%s: %d passed, %d failed", p.name, p.passed, p.failed)
		passed, failed = passed+p.passed, failed+p.failed
	}
	switch {
	case failed > 0:
		return fmt.Errorf("%d of %d runs have failed", failed, passed+failed)
	case passed == 0:
		return errors.New("no run has finished")
	}
	return nil
}
