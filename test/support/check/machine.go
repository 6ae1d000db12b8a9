package check

import (
	"log"
	"os"
	"strconv"
	"testing"

	"github.com/kgs-cluster/kgs/internal/cores"
)

// coresVariable makes all tests of a process run as on a machine with so many cores.
const coresVariable = "KGS_TEST_CORES"

// A test gets these steps by importing this package.
func init() {
	unsetUserVariables()
	pretendCores()
}

func pretendCores() {
	text := os.Getenv(coresVariable)
	if text == "" {
		return
	}

	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		log.Fatalf("%s=%s: want a number of cores", coresVariable, text)
	}
	cores.Pretend(n)
}

// SetCores makes the rest of a test run as on a machine with n cores. That affects the whole
// process, so it panics in a parallel test.
func SetCores(t testing.TB, n int) {
	t.Setenv(coresVariable, strconv.Itoa(n))
	t.Cleanup(cores.Pretend(n))
}
