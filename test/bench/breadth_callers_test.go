package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// way is an interface through which a use case is called.
type way string

const (
	viaHTTP       way = "HTTP"
	viaGo         way = "Go"
	viaCommand    way = "command"
	viaBarePython way = "http.client"
	viaPython     way = "Python"
	viaBareNode   way = "fetch"
	viaTypeScript way = "TypeScript"
)

// bareOf names the bare requests in the language of a client.
var bareOf = map[way]way{viaPython: viaBarePython, viaTypeScript: viaBareNode}

func (w way) isScript() bool { return w != viaHTTP && w != viaGo && w != viaCommand }

// breadthFiles is the directory of the programs that call kgs.
const breadthFiles = "test/bench/testdata/breadth"

// callers make the calls of all use cases.
type callers struct {
	drivers map[way]*driver // without the languages that are not installed
	minimal string          // the path of a Go program that takes one key
}

func newCallers(t *testing.T, ctx context.Context) *callers {
	c := &callers{drivers: map[way]*driver{}, minimal: filepath.Join(t.TempDir(), "take")}
	_, err := runProgram(exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-o", c.minimal, breadthFiles+"/take.go"))
	check.NoError(t, err)

	for via, start := range map[way]func(*testing.T) (*driver, error){viaPython: startPython, viaTypeScript: startNode} {
		d, err := start(t)
		if err != nil {
			fmt.Printf("%s is skipped: %v\n", via, err)
			continue
		}
		c.drivers[via], c.drivers[bareOf[via]] = d, d
	}
	return c
}

// offering returns the interfaces that can make a step.
func (c *callers) offering(s step) (ways []way) {
	if s.requests != nil {
		ways = append(ways, viaHTTP)
	}
	if s.inGo != nil {
		ways = append(ways, viaGo)
	}
	if s.command != nil {
		ways = append(ways, viaCommand)
	}
	for _, via := range []way{viaPython, viaTypeScript} {
		if s.script != nil && c.drivers[via] != nil {
			ways = append(ways, bareOf[via], via)
		}
	}
	return ways
}

func (c *callers) measureBoth(use useCase, via way, scenes [2]*scene) (smaller, larger itemCost, err error) {
	smaller, err = c.measure(use, via, scenes[0])
	if err == nil {
		larger, err = c.measure(use, via, scenes[1])
	}
	return smaller, larger, err
}

// measure draws the calls of a use case, and times them.
func (c *callers) measure(use useCase, via way, s *scene) (itemCost, error) {
	if via.isScript() {
		if err := c.drivers[via].warmUp(s); err != nil {
			return itemCost{}, err
		}
	}

	calls := use.calls
	var starts time.Duration
	if via == viaCommand {
		calls = min(calls, fewCalls)
		starts = time.Duration(calls) * c.programStart(s)
	}

	var steps []step
	total := 0
	s.prepare(func() {
		for i := range calls {
			steps = append(steps, use.draw(s))
			total += max(1, steps[i].items)
		}
	})

	node := startCPUMeter(s.node.Pid())
	caller, err := c.call(via, s, steps)
	perItem := func(cpu time.Duration) float64 { return 1e6 * cpu.Seconds() / float64(total) }
	return itemCost{node: perItem(node.used()), caller: perItem(caller), start: perItem(starts)}, err
}

// programStart returns the CPU time of the minimal program. It is measured beside each command, because the
// host's speed varies.
func (c *callers) programStart(s *scene) time.Duration {
	var total time.Duration
	for range fewCalls {
		used, err := runProgram(s.program(c.minimal))
		check.NoError(s.t, err)
		total += used
	}
	return total / fewCalls
}

// call makes the steps one after the other, and returns the caller's CPU time.
func (c *callers) call(via way, s *scene, steps []step) (time.Duration, error) {
	switch via {
	case viaHTTP:
		return inThisProcess(steps, s.sendAll)
	case viaGo:
		return inThisProcess(steps, func(one step) error { return one.inGo() })
	case viaCommand:
		return runCommands(s, steps)
	}
	return c.drivers[via].call(s, steps, via == viaBarePython || via == viaBareNode)
}

func inThisProcess(steps []step, call func(step) error) (time.Duration, error) {
	runtime.GC() // or the steps would pay for the garbage of their preparation

	meter := startCPUMeter(os.Getpid())
	for _, one := range steps {
		if err := call(one); err != nil {
			return 0, err
		}
	}
	return meter.used(), nil
}

func runCommands(s *scene, steps []step) (total time.Duration, err error) {
	for _, one := range steps {
		used, err := runProgram(s.program(proc.Binary(s.t), append(one.command, "--timeout", callTimeout.String())...))
		if err != nil {
			return 0, err
		}
		total += used
	}
	return total, nil
}

// runProgram discards the output of a program, and returns its CPU time.
func runProgram(cmd *exec.Cmd) (time.Duration, error) {
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("%.200s: %w: %.500s", cmd, err, &said)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}
