package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// DisasterSteps returns the instructions to print after a recovery or a restore that may have lost writes. The
// cluster then no longer knows all issued keys, so it suspends small key spaces: they issue no keys. To resume
// one, the admin stops the programs that hold its keys, exports the keys in use to a file, and passes that file
// to 'kgs keys exclude --resume'.
//
// The order matters. A program that kept running could use a prefetched key after the export. That key would be
// missing from the file, and kgs could issue it again. And each key space is resumed right after its own export,
// because the instructions use the same file name for every export.
//
// Missing key spaces are created before any resume. Otherwise a resumed key space of 6 digits could grow, and issue
// the keys of a missing one of 7 digits. Shorter keys are resumed first, because their list may have the keys of a
// lost growth, which a key space with longer keys must inherit before it issues keys.
func DisasterSteps(spaces []FloorCost) []string {
	const (
		create = "Run 'kgs keyspace list --all'. For each key space that is missing or suspended, keep its programs stopped, pools included, " +
			"until you have run 'kgs keyspace confirm' below. Create each missing key space again with its original settings, but do not resume it yet. " +
			"If kgs refuses it as an overlap, add its keys to FILE for each key space that has such keys, or can grow to them."
		exclude = "Repeat each 'kgs keys exclude' that may be lost, but without --resume, because an old file lacks the newer keys."
		confirm = "For each other suspended key space, such as one that was created again, export all its keys in use to FILE now, " +
			"also printed ones, and run 'kgs keys exclude FILE --keyspace NAME --resume'. " +
			"'kgs help keys exclude' names the sources for links and vouchers. Begin with the shortest keys. " +
			"Then run 'kgs keyspace confirm'. Until you do, new small key spaces start suspended."
	)

	var names, resumes []string
	byLength := func(a, b FloorCost) int { return a.KeyLength - b.KeyLength }
	for _, space := range slices.SortedStableFunc(slices.Values(spaces), byLength) {
		if space.Suspended {
			names = append(names, space.Keyspace)
			resume := fmt.Sprintf("Resume %s: '%s'.", space.Keyspace, shelltext.ResumeCommand(space.Keyspace))
			resumes = append(resumes, exportStep(space), resume)
		}
	}
	if len(names) == 0 {
		return []string{create, exclude, confirm}
	}

	stop := fmt.Sprintf("Stop every program that takes or holds keys of %s, pools included.", display.Enumerate(names))
	return slices.Concat([]string{stop, create, exclude}, resumes, []string{confirm, "Start the programs again."})
}

// exportStep says where the keys in use of a suspended key space can be found.
func exportStep(space FloorCost) string {
	step := fmt.Sprintf("Export all keys of %s that are in use to FILE, also those that were only printed or sent out.", space.Keyspace)
	switch {
	case space.HasCodes:
		step += " Include the files of all batches, and whatever went to a print shop or a mailing."
	case space.HasLinks:
		step += " First add any missing domain, and restore your newest exports of links. Then include the first column of 'kgs links export --csv'," +
			" the key of each link that the restore has refused, and the keys that your programs have stored."
	}
	return step + " Without a complete list, leave it suspended, and move its users to a new key space of ten billion keys or more, with an unrelated prefix."
}

// printDisasterSteps prints the steps after a restore that was a disaster.
func printDisasterSteps(ctx context.Context, s *remote.Session) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	spaces, err := s.AllKeyspaces(ctx) // the lost writes may have used a key space that the backup shows as retired
	if err != nil {
		fmt.Fprintf(s.Stderr, "warning: cannot tell which key spaces are suspended; 'kgs status' names them: %s\n", display.OneLine(err))
	}

	var states []FloorCost
	for _, k := range spaces {
		states = append(states, FloorCost{
			Keyspace:  k.Name,
			Suspended: k.Suspension != "",
			HasLinks:  !k.Redeemable && !k.Standalone,
			HasCodes:  k.Redeemable,
			KeyLength: keyspace.Space{Prefix: k.Prefix, Length: k.Length, Check: k.Check}.KeyLength(),
		})
	}

	fmt.Fprintln(s.Stderr, "\nWrites after the backup may be lost. Next:")
	for i, step := range DisasterSteps(states) {
		fmt.Fprintf(s.Stderr, "  %d. %s\n", i+1, step)
	}
}
