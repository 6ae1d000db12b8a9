package process

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// Every command pays for the initialization of all packages. Its allocations stand in for its time, because
// they do not depend on the machine's load.
func TestLittleIsAllocatedBeforeMain(t *testing.T) {
	t.Parallel()
	const maxPerPackage, maxTotal = 400 << 10, 3 << 20 // bytes

	cmd := exec.Command(proc.Binary(t), "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace := string(check.Must(cmd.CombinedOutput()))

	total := 0
	for _, line := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(trace, -1) {
		size := check.Must(strconv.Atoi(line[2]))
		if size > maxPerPackage {
			t.Errorf("%s allocates %d bytes before main; do that at the first use, as package lazy does", line[1], size)
		}
		total += size
	}

	if total == 0 || total > maxTotal {
		t.Errorf("the packages allocate %d bytes before main, want 1 to %d:\n%s", total, maxTotal, trace)
	}
}
