package serve

import (
	"slices"
	"testing"
)

// A node that has replaced its damaged directory must not do so again at each restart.
func TestStartAgainDoesNotRejoin(t *testing.T) {
	args := restartArgs([]string{"kgs", "serve", "--wipe-and-rejoin", "--node-id", "n1"})
	cmd := NewCommand("")
	if err := cmd.ParseFlags(args[2:]); err != nil {
		t.Fatal(err)
	}
	if wipe, err := cmd.Flags().GetBool("wipe-and-rejoin"); wipe ||
		err != nil ||
		!cmd.Flags().Changed("wipe-and-rejoin") {
		t.Errorf(`%q: got %v, %v; want wipe = false, cmd.Flags().Changed("wipe-and-rejoin") = true and no error`,
			args, wipe, err)
	}
	if again := restartArgs(args); !slices.Equal(again, args) {
		t.Errorf("%q becomes %q", args, again)
	}
}
