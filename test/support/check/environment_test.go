package check

import (
	"os"
	"testing"
)

func TestOnlyTheVariablesOfTestsStay(t *testing.T) {
	stays := map[string]bool{
		"KGS_BIN":         false,
		"KGS_ADDR":        false,
		"KGS_CONFIG":      false,
		"KGS_DATA_DIR":    false,
		"KGS_LISTEN":      false,
		"AWS_PROFILE":     false,
		"KGS_UPDATE":      true,
		"KGS_SIM_SEED":    true,
		"KGS_TEST_BINARY": true,
		"EDITOR":          true,
	}
	for name := range stays {
		t.Setenv(name, "1")
	}
	t.Setenv(childVariable, "")

	unsetUserVariables()
	for name, want := range stays {
		if _, got := os.LookupEnv(name); got != want {
			t.Errorf("%s is set: got %t, want %t", name, got, want)
		}
	}

	// A process that a test starts keeps what the test has set.
	t.Setenv("KGS_ADDR", "n1")
	unsetUserVariables()
	Equal(t, os.Getenv("KGS_ADDR"), "n1")
}
