package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestPartsShareTheTimeAndAFailureStopsNothing(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		parts, err := chooseParts(nil, []string{"./", "./untested/"}, []string{"soak_test.go"})
		if err != nil {
			t.Fatal(err)
		}
		seen := map[string]bool{}
		err = soak(t.Context(), parts, 1, 100*time.Second, func(_ context.Context, j job) error {
			time.Sleep(time.Second)
			if j.dir == "untested" {
				t.Error("a package without tests has no binary")
			}
			if seen[j.seed] = true; len(seen) == 1 {
				return errors.New("planted")
			}
			return nil
		})
		if err == nil || len(seen) != 100 {
			t.Errorf("%d different seeds: %v; want 100 and an error", len(seen), err)
		}
		for _, p := range parts {
			if p.passed+p.failed != 10*p.share {
				t.Errorf("got %+v, want %d runs in all", *p, 10*p.share)
			}
		}
	})
}

func TestOnlyAFailedRunKeepsItsOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	const source = `package p
import ("os"; "testing")
func TestSeed(*testing.T) { if println("logs at", os.Getenv("KGS_TEST_LOG")); os.Getenv("SEED") == "13" { panic("unlucky") } }`
	if err := errors.Join(os.WriteFile("go.mod", []byte("module p"), 0o600), os.WriteFile("p_test.go", []byte(source), 0o600)); err != nil {
		t.Fatal(err)
	}
	r, err := newRunner("kept")
	if err != nil {
		t.Fatal(err)
	}
	for seed, fails := range map[string]bool{"SEED=12": false, "SEED=13": true} {
		if err := r.run(t.Context(), job{name: "a/b", dir: ".", cpus: "1", seed: seed}); (err != nil) != fails {
			t.Errorf("%s: got %v, want an error: %t", seed, err, fails)
		}
	}
	err = r.close()
	kept, _ := filepath.Glob("kept/*")
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept %v: %v; want len(kept) = 1 and no error", kept, err)
	}
	out, _ := os.ReadFile(kept[0])
	for _, want := range []string{"again: SEED=13 go test", "logs at info", "unlucky"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no %q in:\n%s", want, out)
		}
	}
}
