package exclude

import (
	"context"
	"fmt"
	"hash/maphash"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// checkResume refuses the flags that do not go with --resume.
func (o options) checkResume(cmd *cobra.Command) error {
	switch {
	case !o.request.InUse:
		return nil
	case o.keyspace == "":
		return cli.UsageError(cmd, "--resume needs --keyspace NAME")
	case o.request.RevokeIssued:
		return cli.UsageError(cmd, "--revoke-issued would revoke the codes in use; leave it out with --resume")
	}
	return nil
}

// excludeAndResume excludes the whole file, and then ends the suspension that the key space had before the
// first key was sent.
func (r *run) excludeAndResume(ctx context.Context) error {
	err := r.excludeInUse(ctx)
	switch {
	case err != nil && r.space.Suspension != "":
		return fmt.Errorf("%w; %s stays suspended", err, r.space.Name)
	case err != nil || r.options.request.DryRun:
		return err
	}

	// Without a suspension, the request changes nothing, but shows whether one has begun meanwhile.
	after, err := r.session.UpdateKeyspace(ctx, r.space.Name, client.KeyspaceChanges{Resume: r.space.Suspension})
	switch {
	case client.HasCode(err, client.CodeKeyspaceSuspended), err == nil && after.Suspension != "":
		return cli.Local(fmt.Errorf("a disaster has suspended %s while this command ran; "+
			"start again at the first step in 'kgs status'", r.space.Name))
	case err != nil:
		return fmt.Errorf("%w; %s may still be suspended, so run the command again", err, r.space.Name)
	case after.Pause != "":
		return cli.Local(fmt.Errorf("the keys are excluded and no suspension is left, but %s stays paused: %s", r.space.Name, after.Pause))
	case r.space.Suspension == "":
		fmt.Fprintf(r.session.Stderr, "note: %s was not suspended\n", r.space.Name)
	default:
		fmt.Fprintf(r.session.Stderr, "%s is resumed, and has %d keys left\n", r.space.Name, after.Left)
	}
	return nil
}

// excludeInUse is the exclusion of a resume. Unlike others, it accepts a file without keys if the user does.
func (r *run) excludeInUse(ctx context.Context) error {
	err := r.excludeAll(ctx)
	if err == nil && r.report.lines() == 0 {
		if err := r.confirmNoKeys(); err != nil {
			return err
		}
		return r.report.print(nil)
	}

	if err := r.finish(err); err != nil {
		return err
	}
	if r.report.New+r.report.Known <= r.source.Longer() {
		return r.confirmNoKeys()
	}

	if key, ok := r.source.Joined(); ok {
		return cli.Local(fmt.Errorf("%q in line %d is too long, and may be two keys without a line break between them; "+
			"correct the file, and run the command again; if such long lines are keys, they are now excluded, so delete them",
			key.Text, key.Line))
	}
	return r.confirmIfShort()
}

// confirmIfShort asks if the file has under half as many keys as kgs knows that it has issued. A database tool may
// have exported only its first 1,000 rows. Such a file also lacks the keys that kgs has forgotten.
func (r *run) confirmIfShort() error {
	listed := uint64(max(r.report.New+r.report.Known-r.repeats.count, 0))
	issued := r.space.Issued - min(r.space.Issued, r.space.IssuedUncertain)
	if r.space.Suspension == "" || 2*listed >= issued {
		return nil
	}

	finding := fmt.Sprintf("has only %s, but kgs has issued at least %d", display.Plural(listed, "key"), issued)
	question := r.options.question
	switch {
	case question.IsConfirmed():
		return nil
	case !question.IsDue():
		return cli.Local(fmt.Errorf("the file %s; check the export that wrote it, or add --yes if no other key is in use", finding))
	}

	fmt.Fprintf(r.session.Stderr, "The file %s. If other keys of %s are in use, kgs can issue them again.\n", finding, r.space.Name)
	return question.Ask("Does the file have all keys in use?", "the file was not accepted")
}

// confirmNoKeys asks the user to confirm a file that seems to lack the keys in use. It returns an error unless the
// user confirms.
//
// A suspended key space issues no keys. To resume it, the user supplies a file of the keys in use, so that kgs does
// not issue them again. The file is probably wrong in two cases, and confirmNoKeys is called in both:
//   - The file has no keys at all. The export that wrote it may have failed.
//   - All keys in the file are longer than the keys that the key space currently issues. The file may hold the wrong
//     column: for example, a timestamp can pass for a long numeric key.
func (r *run) confirmNoKeys() error {
	missing := "key"
	if r.source.Longer() > 0 {
		missing = fmt.Sprintf("key of length %d", r.space.Length)
	}

	question := r.options.question
	switch {
	case question.IsConfirmed():
		return nil
	case !question.IsDue():
		return cli.Local(fmt.Errorf("the file has no %s; check the export that wrote it, or add --yes if no %[1]s is in use", missing))
	}

	fmt.Fprintf(r.session.Stderr, "The file has no %s. If such keys of %s are in use, kgs can issue them again.\n", missing, r.space.Name)
	return question.Ask(fmt.Sprintf("Is no %s in use?", missing), "the file was not accepted")
}

// maxRemembered bounds the memory of repeats to about 100 MB.
const maxRemembered = 4_000_000

// repeats counts the lines that repeat one of the first keys of a file. A wrong join can list 1,000 keys a hundred
// times each, and the cluster counts every line.
type repeats struct {
	seen  map[uint64]struct{}
	count int
}

var repeatSeed = maphash.MakeSeed()

func (r *repeats) add(keys []string) {
	if r.seen == nil {
		r.seen = map[uint64]struct{}{}
	}

	for _, key := range keys {
		hash := maphash.String(repeatSeed, key)
		if _, ok := r.seen[hash]; ok {
			r.count++
		} else if len(r.seen) < maxRemembered {
			r.seen[hash] = struct{}{}
		}
	}
}
