// Package report stores the results of the packages sim, chaos and mutants as JSON files in one directory,
// and renders them as one HTML page.
package report

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"
)

// Run is the result of one run of the simulation or of the chaos test.
type Run struct {
	Part    string    `json:"part"` // "sim", "chaos" or "kills"
	Version string    `json:"version"`
	Started time.Time `json:"started"`
	Seconds float64   `json:"seconds"`           // in real time
	Virtual float64   `json:"virtual,omitempty"` // in virtual time
	Seeds   []uint64  `json:"seeds"`
	Nodes   int       `json:"nodes"` // processes or simulated nodes that took part

	Operations map[string]int `json:"operations"` // client requests by kind
	Outcomes   map[string]int `json:"outcomes"`   // "ok", "refused", "unknown"
	Faults     map[string]int `json:"faults"`     // by class
	Deaths     int            `json:"deaths"`     // deaths of a leader of any kind

	Skipped map[string]string `json:"skipped,omitempty"` // fault class -> reason why this machine cannot inject it

	// Recoveries and Transfers are times until the next successful write in milliseconds: after a leader's
	// death, and after the start of a graceful transfer.
	Recoveries []float64 `json:"recoveries"`
	Transfers  []float64 `json:"transfers"`

	// Healing contains recovery times after the end of a fault in milliseconds, for example until there is a
	// leader, a write succeeds, or all nodes have caught up.
	Healing map[string][]float64 `json:"healing,omitempty"`

	Keys      uint64 `json:"keys"`       // issued to clients, each once
	Links     uint64 `json:"links"`      // acknowledged
	LostKeys  uint64 `json:"lost_keys"`  // counted by the cluster
	LostBound uint64 `json:"lost_bound"` // capacity of the crashed leaders' buffers

	Checks     map[string]int `json:"checks"`     // number of checks by oracle
	Violations []Violation    `json:"violations"` // empty if there are none
}

// Violation is a violated guarantee.
type Violation struct {
	Oracle string `json:"oracle"`
	Seed   uint64 `json:"seed"`
	Text   string `json:"text"`
}

// Mutant is a planted bug with its result.
type Mutant struct {
	Name    string  `json:"name"`
	Bug     string  `json:"bug"` // description of the change
	Caught  bool    `json:"caught"`
	By      string  `json:"by"`      // oracle or test that detected it
	Seed    string  `json:"seed"`    // of the simulation that caught it; seeds count from 0
	Seconds float64 `json:"seconds"` // until the bug was detected, without the build
	Deaths  int     `json:"deaths"`  // leader deaths until then, if it was the simulation

	Trials    int    `json:"trials,omitempty"`    // runs with the bug; with the simulation or the swarm, each is one seed
	Violation string `json:"violation,omitempty"` // the first one that the simulation reported
}

// Dir returns the directory for results from KGS_REPORT_DIR, or "" if they are not saved.
func Dir() string { return os.Getenv("KGS_REPORT_DIR") }

// Save writes a result to NAME.json in Dir, if Dir is set.
func Save(name string, result any) error {
	if Dir() == "" {
		return nil
	}
	data, err := json.MarshalIndent(result, "", " ")
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(Dir(), 0o755), os.WriteFile(filepath.Join(Dir(), name+".json"), data, 0o644))
}

// SavePage writes an HTML page to NAME.page.html in Dir, if Dir is set. The report includes it, so
// it must be self-contained.
func SavePage(name string, write func(io.Writer) error) (err error) {
	if Dir() == "" {
		return nil
	}
	if err := os.MkdirAll(Dir(), 0o755); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(Dir(), name+".page.html"))
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}
