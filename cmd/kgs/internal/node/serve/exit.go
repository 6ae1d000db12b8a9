package serve

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// This file decides whether a fault is permanent, so that a supervisor such as systemd can stop restarting the
// node. Many faults go away by themselves: an IP address, a DNS name or a mount is not there yet, the clock is
// wrong, or a port is busy. A needless restart costs only a line in the log, but a missed restart causes an
// outage. So a fault counts as permanent only if we know that a restart cannot help.

// permanentExitVariable names the environment variable that sets the exit code for permanent faults. A
// separate exit code is opt-in, because scripts rely on the exit code 1.
const permanentExitVariable = "KGS_PERMANENT_EXIT_CODE"

// permanentError is a fault that comes again at each start, until a person acts on this machine.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// wrongSetting marks a mistake in the settings as permanent, unless a file could not be read: its
// volume may not be mounted yet. wrongSetting(nil) is nil.
func wrongSetting(err error) error {
	if err == nil || errors.As(err, new(*fs.PathError)) {
		return err
	}
	return permanentError{err}
}

// completeAdvice puts this node's id and data directory into the commands that err advises.
// completeAdvice(nil) is nil.
func (f *nodeFlags) completeAdvice(err error) error {
	if err == nil {
		return nil
	}

	text := strings.ReplaceAll(err.Error(), "kgs cluster replace ID,", "kgs cluster replace "+f.nodeID+",")
	return nodedir.FillIn(display.Reword(err, text), f.dataDir)
}

// ExitCode is cli.ExitCode for 'kgs serve'.
func ExitCode(err error) int {
	code, parseErr := strconv.ParseUint(os.Getenv(permanentExitVariable), 10, 8)
	isRequested := parseErr == nil && code != cli.ExitOK

	if isRequested && errors.As(err, new(permanentError)) {
		return int(code)
	}
	return cli.ExitCode(err)
}
