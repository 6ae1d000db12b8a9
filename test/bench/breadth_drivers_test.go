package bench

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// scriptCall is a call of the Python client. The driver for TypeScript translates it.
type scriptCall struct {
	Name    string `json:"name"`
	Args    []any  `json:"args,omitempty"`
	Options fields `json:"options,omitempty"`
}

func script(name string, options fields, args ...any) *scriptCall {
	return &scriptCall{Name: name, Args: args, Options: options}
}

// driver is a process that makes calls in Python or TypeScript. It serves a whole run, so its start does not count.
// It reads a driverJob from each line of its input, and answers with a line.
type driver struct {
	jobs    *json.Encoder
	answers *json.Decoder
	isWarm  bool
}

// driverJob has either bare requests or calls of the client.
type driverJob struct {
	URL      string        `json:"url"`
	Token    string        `json:"token"`
	Requests []request     `json:"requests,omitempty"`
	Calls    []*scriptCall `json:"calls,omitempty"`
}

func startPython(t *testing.T) (*driver, error) {
	return startDriver(t, cmp.Or(os.Getenv("KGS_PYTHON"), "python3"), "-B", breadthFiles+"/driver.py", "httpapi/python/src")
}

// startNode compiles the TypeScript client, and starts its driver.
func startNode(t *testing.T) (*driver, error) {
	const source = "httpapi/typescript"
	dist := t.TempDir()
	if _, err := runProgram(exec.Command(source+"/node_modules/.bin/tsc", "-p", source, "--noCheck", "--outDir", dist)); err != nil {
		return nil, fmt.Errorf("it needs Node, and 'npm ci' in %s: %w", source, err)
	}
	if err := os.WriteFile(filepath.Join(dist, "package.json"), []byte(`{"type":"module"}`), 0o644); err != nil {
		return nil, err
	}
	return startDriver(t, "node", breadthFiles+"/driver.mjs", filepath.Join(dist, "index.js"))
}

func startDriver(t *testing.T, program string, args ...string) (*driver, error) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}

	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t.Cleanup(func() { cmd.Wait() }) // the end of the test's context has killed it
	return &driver{jobs: json.NewEncoder(in), answers: json.NewDecoder(out)}, nil
}

// warmUp makes both kinds of call, so that the first rows do not pay for imports and for Node's compiler.
func (d *driver) warmUp(s *scene) error {
	if d.isWarm {
		return nil
	}
	d.isWarm = true

	steps := make([]step, 4*manyCalls)
	for i := range steps {
		steps[i] = takeOneKey(s)
	}
	_, bareErr := d.call(s, steps, true)
	_, clientErr := d.call(s, steps, false)
	return errors.Join(bareErr, clientErr)
}

// call makes the steps, and returns the CPU time that the driver needed for them.
func (d *driver) call(s *scene, steps []step, isBare bool) (time.Duration, error) {
	job := driverJob{URL: s.node.URL, Token: s.token}
	for _, one := range steps {
		if isBare {
			job.Requests = append(job.Requests, one.requests...)
		} else {
			job.Calls = append(job.Calls, one.script)
		}
	}
	if err := d.jobs.Encode(job); err != nil {
		return 0, err
	}

	var answer struct {
		Seconds float64 `json:"seconds"`
		Error   string  `json:"error"`
	}
	if err := d.answers.Decode(&answer); err != nil {
		return 0, fmt.Errorf("the driver has stopped: %w", err)
	}
	if answer.Error != "" {
		return 0, errors.New(answer.Error)
	}
	return seconds(answer.Seconds), nil
}
