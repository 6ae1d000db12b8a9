package main

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/sim"
)

// The texts to change must be there, or the bugs can no longer be planted.
func TestEachBugCanBePlanted(t *testing.T) {
	t.Chdir("../../..")
	if len(bugs) < 20 {
		t.Errorf("only %d bugs, want at least 20", len(bugs))
	}
	names := map[string]bool{}
	for _, b := range slices.Concat(bugs, fixes, repairs, clients) {
		if names[b.name] || b.words == "" {
			t.Errorf("%s: a name of its own and words are wanted", b.name)
		}
		names[b.name] = true
		if _, err := b.plant(t.TempDir()); err != nil {
			t.Errorf("%s: %v", b.name, err)
		}
	}
	if _, err := os.Stat("go.mod"); err != nil {
		t.Error(err)
	}
}

func TestWhatATrialHasShown(t *testing.T) {
	for _, c := range []struct {
		out  string
		want outcome
	}{
		{"=== CONT  TestSim/seeds/32\n=== CONT  TestSim/seeds/102\npanic: test timed out after 2m50s\n	running tests:\n		TestSim (2m50s)\n		TestSim/seeds/102 (1s)\n		TestSim/seeds/32 (1m8s)\n\ngoroutine 1 [running]:\n",
			outcome{by: "TestSim does not end", seed: "32", stuck: 68 * time.Second}},
		{"=== CONT  TestSim/seeds/7\npanic: index out of range\n", outcome{by: "panic: index out of range", seed: "7"}},
		{"    sim_test.go:9: seed 3 violates distinct keys: abc came twice\n=== CONT  TestSim/seeds/4\n", outcome{by: "distinct keys", seed: "3"}},
		{"=== RUN   TestTokens\n    tokens_test.go:1: no\n--- FAIL: TestTokens (0.00s)\nFAIL\n", outcome{by: "TestTokens"}},
	} {
		var got outcome
		got.read([]byte(c.out))
		if got != c.want {
			t.Errorf("%+v, not %+v, from\n%s", got, c.want, c.out)
		}
	}
}

func TestWhatTheSwarmHasShown(t *testing.T) {
	const begun = "=== RUN   TestSwarm\n=== RUN   TestSwarm/40\n=== RUN   TestSwarm/41\n"
	for _, c := range []struct {
		out  string
		want outcome
	}{
		{begun + "    swarm_test.go:75: seed 41 violates one leader: n1 leads in term 3: so did n2\n",
			outcome{by: "one leader", seed: "41", seeds: 2}},
		{begun + "panic: index out of range\n", outcome{by: "panic: index out of range", seed: "41", seeds: 2}},
	} {
		got := outcome{failed: true}
		got.read([]byte(c.out))
		got.readSwarm([]byte(c.out))

		c.want.failed = true
		if got != c.want {
			t.Errorf("%+v, not %+v, from\n%s", got, c.want, c.out)
		}
	}
}

func TestSwitches(t *testing.T) {
	t.Chdir(t.TempDir())
	const program = `package main

const unit = 1

type number int

func (n number) plus(m int) int { return int(n) + m*unit }

func main() { print(number(6).plus(2)) }
`
	if err := os.WriteFile("main.go", []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	files, switched, err := withSwitches([]bug{
		{name: "minus", edits: []edit{{"main.go", "+ m", "- m"}}},
		{name: "two-places", edits: []edit{{"main.go", "+ m", "* m"}, {"main.go", "(6)", "(7)"}}},
		{name: "constant", edits: []edit{{"main.go", "= 1", "= 2"}}},
	})
	if err != nil || len(switched) != 2 || switched["constant"] {
		t.Fatalf(`switches for %v: %v; want len(switched) = 2, switched["constant"] = false and no error`,
			switched, err)
	}
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("go", "build", "-o", "program", "main.go", "plantedbug.go").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, want := range map[string]string{"": "8", "minus": "4", "two-places": "14"} {
		t.Setenv(switchVariable, name)
		if out, err := exec.Command("./program").CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("bug %q: got %s, %v; want %s", name, out, err, want)
		}
	}
}

func TestLikelyProfilesExist(t *testing.T) {
	for _, b := range slices.Concat(bugs, fixes) {
		seed, _ := strconv.ParseUint(simulated(b, 250)[0].seed, 10, 64)
		if b.profile != "" && sim.Profile(seed) != b.profile {
			t.Errorf("%s: no seed has the profile %q", b.name, b.profile)
		}
	}
}
